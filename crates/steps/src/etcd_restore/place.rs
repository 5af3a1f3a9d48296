//! Formats the paths and commands that the plan shows for a restore.

use crate::Args;
use rrecover_state::status::beside_data;

const RUN: &str = "(run)";

/// The data directory's location, used to show a restore's commands in the plan.
pub(super) struct Planned {
    data_dir: String,
    /// Whether the data directory is a mount point. If this is unknown (`None`), the plan avoids guessing paths.
    mount_point: Option<bool>,
    /// The label in the name of the staging directory for the restored data.
    new: &'static str,
}

impl Planned {
    pub(super) fn read(args: &Args) -> Self {
        let told = args.0.get("mount_point").is_some_and(|value| !value.is_null());
        Self {
            data_dir: args.text("data_dir").ok().flatten().unwrap_or_default(),
            mount_point: args.boolean("mount_point", false).ok().filter(|_| told),
            new: if args.boolean("follows", false).unwrap_or(false) { "trial" } else { "new" },
        }
    }

    pub(super) fn new_place(&self) -> String {
        self.place(self.new)
    }

    /// Returns the path of a working directory next to or inside the data directory. `word` is part of its name.
    pub(super) fn place(&self, word: &str) -> String {
        match self.mount_point {
            Some(mount_point) => beside_data(&self.data_dir, mount_point, word, RUN),
            None => "(a directory on the same disk)".to_owned(),
        }
    }

    /// Returns the command that moves the old data aside.
    pub(super) fn aside(&self) -> String {
        let data_dir = &self.data_dir;
        let place = |mount_point| beside_data(data_dir, mount_point, "rrecover", RUN);
        let whole = format!("mv {data_dir} {}", place(false));
        let content = format!("mv {data_dir}/* {}", place(true));
        match self.mount_point {
            Some(false) => whole,
            Some(true) => content,
            None => format!("{whole}, or if {data_dir} is a mount point: {content}"),
        }
    }

    /// Returns the command that moves the restored data into the data directory.
    pub(super) fn swap(&self) -> String {
        let (new, data_dir) = (self.new_place(), &self.data_dir);
        match self.mount_point {
            Some(true) => format!("mv {new}/member {data_dir}/member"),
            _ => format!("mv {new} {data_dir}"),
        }
    }

    /// Returns the commands that roll back a restore.
    pub(super) fn undo(&self) -> Vec<String> {
        let (undone, aside, data_dir) =
            (self.place("undone"), self.place("rrecover"), &self.data_dir);
        match self.mount_point {
            Some(true) => {
                vec![format!("mv {data_dir}/* {undone}"), format!("mv {aside}/* {data_dir}")]
            }
            _ => vec![format!("mv {data_dir} {undone}"), format!("mv {aside} {data_dir}")],
        }
    }
}
