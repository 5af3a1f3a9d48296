//! Parses the playbook language, keeping source locations.
//!
//! Loading is strict: an unknown key, module or argument is an error with its location, and so is any unsupported
//! Ansible feature. Nothing is silently ignored. The errors of all files are reported at once. Imports, roles and plain
//! blocks are flattened here, and their tasks inherit their keywords; blocks with `rescue` or `always` are kept. `plan`
//! checks and renders templates later. Files that are included at run time are read again by their [`Include`].

mod arguments;
mod block;
mod catalog;
mod fields;
mod include;
mod include_arguments;
mod inherited;
mod keys;
mod library;
mod load;
mod loops;
mod means;
mod model;
mod play;
mod play_vars;
mod role;
mod role_path;
mod role_use;
mod short_form;
mod task;

pub use catalog::{Ansible, Catalog, LoadedWith, ParameterShape, Signature};
pub use include::{Include, Included, RoleTarget, Target};
pub use library::Library;
pub use load::{load, load_part, load_text, variables};
pub use means::Means;
pub use model::{
    Block, Entry, Keywords, Loop, LoopKind, Play, Playbook, Prompt, RoleSteps, Sections, Step,
    Task, Templated, Text,
};
pub use role::{Role, RoleFiles, role_names};

#[cfg(test)]
mod tests;
