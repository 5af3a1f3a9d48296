//! Renders templates and expressions with Ansible's semantics.
//!
//! [`Scope`] holds the variables of one host at one point in a run. Variables are lazy and recursive: a value that
//! contains a template is rendered when it is read, in the scope that reads it. Data (command results, loop items, the
//! recovery decision) is never rendered, because a host's output must not be executed on this machine.
//!
//! A string that is one `{{ expression }}` keeps the expression's type; everything else is text,
//! with booleans and lists spelled as Python spells them. Undefined variables are errors unless
//! `default` or `is defined` asks for them.

mod about;
mod addresses;
mod attributes;
mod call;
mod chain;
mod check;
mod datetime;
mod error;
mod escapes;
mod evaluate;
mod filters;
mod functions;
mod glob;
mod jinja_tests;
mod lazy;
mod limits;
mod lookups;
mod methods;
mod names;
mod nesting;
mod numbers;
mod objects;
mod operators;
mod printf;
mod python;
mod render;
mod scope;
mod text;
mod value;

pub use about::about_template;
pub use check::{check_expression, check_text};
pub use error::TemplateError;
pub use evaluate::Whitespace;
pub use lazy::is_kept;
pub use python::{python_repr, python_text};
pub use scope::{HostVariables, OMIT, Open, Scope};

/// The names of all lookups, sorted.
pub fn lookups() -> Vec<&'static str> {
    lookups::known().collect()
}

/// Whether there is anything to render in the text.
pub fn is_template(text: &str) -> bool {
    text.contains("{{") || text.contains("{%") || text.contains("{#")
}

#[cfg(test)]
mod tests;
