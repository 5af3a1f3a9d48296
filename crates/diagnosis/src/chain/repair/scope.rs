//! States what each kind of repair changes, apart from its restarts. A new kind does not compile without its line here.

use super::pods::RESOLVED;
use rrecover_state::repair::{HostRepair, RepairAction};

/// What a repair changes. Each variant has the names that confirm it.
pub(super) enum Scope {
    /// No setting and no data: only what the host's own configuration asks for is provided, or what a process creates
    /// again is moved aside.
    Prerequisite,
    /// Settings, which have to equal those that last ran. If they cannot be compared, they count as unknown.
    Settings(Vec<String>),
    /// Something of which there is no record.
    Override(String),
    /// What may be the operator's decision, with the reason to ask.
    Decision(String, String),
}

#[deny(clippy::wildcard_enum_match_arm)]
pub(super) fn of(repair: &HostRepair) -> Scope {
    match &repair.fix {
        RepairAction::Start { unit } if unit == RESOLVED => Scope::Override(unit.clone()),
        RepairAction::Start { .. }
        | RepairAction::Restart { .. }
        | RepairAction::Directory { .. }
        | RepairAction::Permissions { .. }
        | RepairAction::Role { .. }
        | RepairAction::Image { .. }
        | RepairAction::Images { .. }
        | RepairAction::MoveAside { .. }
        | RepairAction::SavedImages { .. } => Scope::Prerequisite,
        RepairAction::UseManifest { path, .. }
        | RepairAction::Write { path, .. }
        | RepairAction::SetServer { path, .. }
        | RepairAction::Restore { path, .. } => Scope::Settings(vec![path.clone()]),
        RepairAction::SetFlags { flags, .. } => Scope::Settings(flags.keys().cloned().collect()),
        RepairAction::RemoveFlag { flag, .. } => Scope::Settings(vec![flag.clone()]),
        RepairAction::Revert { of } => {
            self::of(&HostRepair { fix: (**of).clone(), ..repair.clone() })
        }
        RepairAction::SwapOff => Scope::Override("swap".to_owned()),
        RepairAction::Stop { unit: name }
        | RepairAction::IgnoreWebhook { webhook: name, .. }
        | RepairAction::ClearRuntime { database: name, .. }
        | RepairAction::Database { path: name, .. } => Scope::Override(name.clone()),
        RepairAction::Unmask { unit } => {
            Scope::Decision(unit.clone(), format!("{unit} may have been masked on purpose"))
        }
        RepairAction::Undelete { path, .. } => Scope::Decision(
            path.clone(),
            "it may have been deleted or replaced on purpose".to_owned(),
        ),
        RepairAction::Share { name, .. } => Scope::Decision(
            name.clone(),
            "it may be the first step of a rotation; what its key has signed stops working"
                .to_owned(),
        ),
        RepairAction::Bind { .. } => Scope::Decision(
            "role-bindings".to_owned(),
            "they may have been deleted on purpose".to_owned(),
        ),
        RepairAction::Reset { .. } => Scope::Decision(
            format!("reset/{}", repair.host),
            "whatever was created in that cluster is lost".to_owned(),
        ),
    }
}
