//! Sets up a playbook run from the command-line options.

use super::screen::Screen;
use crate::opening::Opening;
use crate::{Run, RunOptions, Selection, Session};
use rrecover_base::error::{Failure, Problems};
use rrecover_options::shared::{self as options, TargetOptions};
use rrecover_playbook::playbook::{self, Playbook};
use std::sync::Arc;

impl Run {
    /// Loads inventory and playbooks. Nothing is contacted.
    pub fn load(
        target: &TargetOptions,
        selection: &options::Selection,
        run_options: RunOptions,
        screen: Arc<Screen>,
    ) -> Result<Self, Failure> {
        Self::load_with(Opening::of(target)?, target, selection, run_options, screen)
    }

    /// The same for a caller that has asked for the vault passwords already.
    pub fn load_with(
        opening: Opening,
        target: &TargetOptions,
        selection: &options::Selection,
        run_options: RunOptions,
        screen: Arc<Screen>,
    ) -> Result<Self, Failure> {
        let mut problems = Problems::default();
        let mut playbooks = Vec::new();
        for name in &selection.playbooks {
            playbooks.extend(problems.take(playbook::load(name, opening.means())));
        }
        Self::new(opening, problems.or(playbooks)?, target, selection, run_options, screen)
    }

    /// Loads the inventory for playbooks that are loaded. Nothing is contacted.
    pub fn new(
        opening: Opening,
        playbooks: Vec<Playbook>,
        target: &TargetOptions,
        selection: &options::Selection,
        run_options: RunOptions,
        screen: Arc<Screen>,
    ) -> Result<Self, Failure> {
        let plays = playbooks.iter().flat_map(Playbook::plays);
        let directories = plays.filter_map(|play| play.directory.clone()).collect();
        let session = Session::load(opening, target, directories)?;
        let run = Self::through(session, playbooks, selection.into(), run_options, screen)?;
        rrecover_options::typed::leave_out(run.unread.clone());
        Ok(run)
    }
}

impl From<&options::Selection> for Selection {
    fn from(typed: &options::Selection) -> Self {
        let options::Selection { playbooks, limit, tags, skip_tags, start_at_task } = typed.clone();
        Self { playbooks, limit, tags, skip_tags, start_at_task }
    }
}
