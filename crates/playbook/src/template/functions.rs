//! Implements the global functions.

use super::call::{Arguments, Plugin, asking, plugin};
use super::datetime::Moment;
use super::error::TemplateError;
use super::lookups;
use super::methods;
use super::objects::{Cycler, Joiner, Namespace};
use super::value::{dict, list, missing, refuse};
use minijinja::{Error, Value};

/// Every global function, sorted.
const FUNCTIONS: &[Plugin] = &[
    plugin("cycler", &["*"], |call| {
        let items = call.rest.positional.clone();
        if items.is_empty() {
            return Err(refuse("`cycler` needs at least one argument"));
        }
        Ok(Value::from_object(Cycler::new(items)))
    }),
    plugin("dict", &["values?", "**"], |call| {
        let mut entries = match call.get("values") {
            Some(values) => methods::pairs(values)?,
            None => Vec::new(),
        };
        let named = call.rest.named.iter();
        entries.extend(named.map(|(name, value)| (Value::from(name.as_str()), value.clone())));
        Ok(dict(entries))
    }),
    plugin("joiner", &["sep?"], |call| {
        let separator = call.some_text("sep")?.unwrap_or_else(|| ", ".to_owned());
        Ok(Value::from_object(Joiner::new(separator)))
    }),
    asking("lookup", &["plugin", "*", "**"], |call| lookups::function(call, false)),
    plugin("namespace", &["values?", "**"], |call| {
        let namespace = Namespace::default();
        if let Some(values) = call.get("values") {
            for (name, value) in methods::pairs(values)? {
                namespace.set(&name.to_string(), value)?;
            }
        }
        for (name, value) in &call.rest.named {
            namespace.set(name, value.clone())?;
        }
        Ok(Value::from_object(namespace))
    }),
    plugin("now", &["utc?", "fmt?"], |call| {
        let now = Moment::now(call.flag("utc", false)?);
        match call.some_text("fmt")? {
            Some(format) => now.format(&format).map(Value::from),
            None => Ok(Value::from_object(now)),
        }
    }),
    asking("q", &["plugin", "*", "**"], |call| lookups::function(call, true)),
    asking("query", &["plugin", "*", "**"], |call| lookups::function(call, true)),
    plugin("range", &["start", "stop?", "step?"], range),
    plugin("undef", &["hint?"], |call| {
        let name = call.some_text("hint")?.unwrap_or_else(|| "undef()".to_owned());
        Ok(missing(TemplateError::Undefined {
            name,
            template: "undef()".to_owned(),
            chain: Vec::new(),
            near: Vec::new(),
        }))
    }),
];

pub(super) fn find(name: &str) -> Option<&'static Plugin> {
    FUNCTIONS.iter().find(|function| function.name == name)
}

/// The names of all global functions.
pub(super) fn names() -> impl Iterator<Item = &'static str> {
    FUNCTIONS.iter().map(|function| function.name)
}

/// More items are a mistake or an attack; Jinja has the same limit.
const LONGEST_RANGE: usize = 100_000;

fn range(call: &Arguments<'_>) -> Result<Value, Error> {
    let first = call.integer("start")?.unwrap_or(0);
    let (mut at, stop) = call.integer("stop")?.map_or((0, first), |stop| (first, stop));
    let step = call.integer("step")?.unwrap_or(1);
    if step == 0 {
        return Err(refuse("the step of a range cannot be zero"));
    }
    let mut numbers = Vec::new();
    while if step > 0 { at < stop } else { at > stop } {
        if numbers.len() >= LONGEST_RANGE {
            return Err(refuse(format!("a range may have at most {LONGEST_RANGE} items")));
        }
        numbers.push(Value::from(at));
        at = at.saturating_add(step);
    }
    Ok(list(numbers))
}
