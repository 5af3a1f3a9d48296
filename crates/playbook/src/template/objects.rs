//! Defines the template values that are not plain data, such as callables, namespaces and loop state.

use super::call::{Call, Plugin};
use super::nesting::{self, Nesting};
use super::operators::equal;
use super::value::{refuse, tuple};
use indexmap::IndexMap;
use minijinja::value::{Object, ObjectRepr};
use minijinja::{Error, Value};
use std::sync::{Arc, Mutex, PoisonError};

/// What can be called and is no plain data.
#[derive(Debug)]
pub(super) enum Callable {
    /// A macro or the body of a `call` block, by its number.
    Macro(usize),
    /// A method of a value.
    Method { receiver: Value, name: String },
    /// A global function.
    Function(&'static Plugin),
    /// The block that the current one replaces.
    Super { block: String, level: usize },
}

impl Object for Callable {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Plain
    }
}

/// `loop` in the body of a loop.
#[derive(Debug)]
pub(super) struct LoopState {
    pub(super) at: usize,
    pub(super) items: Arc<Vec<Value>>,
    pub(super) depth: usize,
    /// The number of the loop, when it may call itself.
    pub(super) recursive: Option<usize>,
    pub(super) last_seen: Arc<Mutex<Option<Vec<Value>>>>,
}

impl LoopState {
    /// `loop.cycle` and `loop.changed`.
    pub(super) fn method(&self, name: &str, call: &Call) -> Option<Result<Value, Error>> {
        let values = &call.positional;
        match name {
            "cycle" if values.is_empty() => {
                Some(Err(refuse("`cycle` needs at least one argument")))
            }
            "cycle" => values.get(self.at % values.len()).cloned().map(Ok),
            "changed" => {
                let mut seen = self.last_seen.lock().unwrap_or_else(PoisonError::into_inner);
                let same = seen
                    .as_ref()
                    .is_some_and(|seen| equal(&tuple(seen.clone()), &tuple(values.clone())));
                *seen = Some(values.clone());
                Some(Ok(Value::from(!same)))
            }
            _ => None,
        }
    }
}

impl Object for LoopState {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Plain
    }

    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        let count = self.items.len();
        Some(match key.as_str()? {
            "index" => Value::from(self.at + 1),
            "index0" => Value::from(self.at),
            "revindex" => Value::from(count - self.at),
            "revindex0" => Value::from(count - self.at - 1),
            "first" => Value::from(self.at == 0),
            "last" => Value::from(self.at + 1 == count),
            "length" => Value::from(count),
            "depth" => Value::from(self.depth + 1),
            "depth0" => Value::from(self.depth),
            "previtem" => self.items.get(self.at.checked_sub(1)?)?.clone(),
            "nextitem" => self.items.get(self.at + 1)?.clone(),
            _ => return None,
        })
    }
}

/// `namespace()`: names that may be set from inside of loops.
#[derive(Debug, Default)]
pub(super) struct Namespace(Mutex<IndexMap<String, Value>>, Nesting);

impl Namespace {
    pub(super) fn set(&self, name: &str, value: Value) -> Result<(), Error> {
        nesting::put_into(&value, &self.1)?;
        let mut names = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        names.insert(name.to_owned(), value);
        Ok(())
    }

    pub(super) fn nesting(&self) -> &Nesting {
        &self.1
    }
}

impl Object for Namespace {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Plain
    }

    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).get(key.as_str()?).cloned()
    }
}

/// `cycler()`: its items one after the other, again and again.
#[derive(Debug)]
pub(super) struct Cycler {
    items: Vec<Value>,
    at: Mutex<usize>,
    nesting: Nesting,
}

impl Cycler {
    pub(super) fn new(items: Vec<Value>) -> Self {
        let nesting = Nesting::of(&items);
        Self { items, at: Mutex::new(0), nesting }
    }

    pub(super) fn nesting(&self) -> &Nesting {
        &self.nesting
    }

    pub(super) fn method(&self, name: &str) -> Option<Value> {
        let mut at = self.at.lock().unwrap_or_else(PoisonError::into_inner);
        match name {
            "next" => {
                let item = self.items.get(*at).cloned();
                *at = (*at + 1) % self.items.len();
                item
            }
            "reset" => {
                *at = 0;
                Some(Value::from(()))
            }
            _ => None,
        }
    }
}

impl Object for Cycler {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Plain
    }

    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        let at = self.at.lock().unwrap_or_else(PoisonError::into_inner);
        (key.as_str() == Some("current")).then(|| self.items.get(*at).cloned())?
    }
}

/// `joiner()`: nothing the first time, then its separator.
#[derive(Debug)]
pub(super) struct Joiner {
    separator: String,
    used: Mutex<bool>,
}

impl Joiner {
    pub(super) fn new(separator: String) -> Self {
        Self { separator, used: Mutex::new(false) }
    }

    pub(super) fn next(&self) -> Value {
        let mut used = self.used.lock().unwrap_or_else(PoisonError::into_inner);
        let first = !std::mem::replace(&mut *used, true);
        Value::from(if first { "" } else { self.separator.as_str() })
    }
}

impl Object for Joiner {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Plain
    }
}
