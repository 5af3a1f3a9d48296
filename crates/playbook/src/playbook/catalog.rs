//! Defines the catalog of modules, lookups and built-in playbooks that a playbook can refer to.

use crate::modules::{self, Args, Module};
use include_dir::Dir;
use serde_json::{Map, Value};
use std::fmt;
use std::ops::Deref;

/// The modules that there are.
pub trait Catalog: Sync {
    /// The module of that short name.
    fn find(&self, name: &str) -> Option<Signature>;

    /// Every module's short name.
    fn names(&self) -> Vec<&'static str>;

    /// The lookups that `with_NAME` may name.
    fn lookups(&self) -> Vec<&'static str>;

    /// The exact commands that a module would send with these rendered arguments; empty when that
    /// depends on what it finds. `(run)` in them stands for the run's id.
    fn preview(&self, module: &str, args: &Map<String, Value>) -> Vec<String>;

    /// The module of that name, to run it.
    fn module(&self, name: &str) -> Option<&'static dyn Module> {
        modules::find(name)
    }

    /// Playbooks that are named without a path, beside the files that they import.
    fn built_in(&self) -> Option<&'static Dir<'static>> {
        None
    }
}

/// Ansible's own modules, and no built-in playbook.
#[derive(Debug, Clone, Copy, Default)]
pub struct Ansible;

impl Catalog for Ansible {
    fn find(&self, name: &str) -> Option<Signature> {
        modules::find(name).map(Signature::of)
    }

    fn names(&self) -> Vec<&'static str> {
        modules::REGISTRY.iter().map(|module| module.name()).collect()
    }

    fn lookups(&self) -> Vec<&'static str> {
        crate::template::lookups()
    }

    fn preview(&self, module: &str, args: &Map<String, Value>) -> Vec<String> {
        modules::find(module).map_or_default(|module| module.preview(&Args(args.clone())))
    }
}

/// The catalog that a play was loaded with: its tasks run the modules of that one.
#[derive(Clone, Copy)]
pub struct LoadedWith(pub &'static dyn Catalog);

impl Deref for LoadedWith {
    type Target = dyn Catalog;

    fn deref(&self) -> &Self::Target {
        self.0
    }
}

impl fmt::Debug for LoadedWith {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("LoadedWith")
    }
}

/// What plays say is compared, not what they were loaded with.
impl PartialEq for LoadedWith {
    fn eq(&self, _other: &Self) -> bool {
        true
    }
}

/// What a module takes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Signature {
    /// Its short name.
    pub name: &'static str,
    /// Its arguments.
    pub parameters: Vec<ParameterShape>,
    /// The argument that may be written without a name.
    pub free_form: Option<&'static str>,
    /// Whether it takes arguments of any name.
    pub takes_any: bool,
}

impl Signature {
    /// What that module takes.
    pub fn of(module: &dyn Module) -> Self {
        let parameters = module.parameters().iter().map(|parameter| ParameterShape {
            name: parameter.name,
            aliases: parameter.aliases,
            required: parameter.required,
            choices: parameter.choices,
            hint: parameter.hint,
        });
        Self {
            name: module.name(),
            parameters: parameters.collect(),
            free_form: module.free_form(),
            takes_any: module.takes_any(),
        }
    }
}

/// One argument of a module.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ParameterShape {
    /// Its name.
    pub name: &'static str,
    /// Other names of it.
    pub aliases: &'static [&'static str],
    /// Whether it has to be given.
    pub required: bool,
    /// The values it may have; empty when any.
    pub choices: &'static [&'static str],
    /// What to do instead, when it is refused or given another value.
    pub hint: Option<&'static str>,
}
