//! Evaluates `{% for … %}`.

use super::{Evaluator, Frame};
use crate::template::call::Call;
use crate::template::objects::LoopState;
use crate::template::value::{carry, items, refuse, truth, why_missing};
use minijinja::machinery::ast::ForLoop;
use minijinja::{Error, Value};
use std::rc::Rc;
use std::sync::Arc;

impl<'t> Evaluator<'t> {
    pub(super) fn for_loop(
        &mut self,
        frame: &Rc<Frame>,
        node: &'t ForLoop<'t>,
    ) -> Result<(), Error> {
        let over = self.value(frame, &node.iter)?;
        let recursive = node.recursive.then(|| {
            self.recursive.push((node, Rc::clone(frame)));
            self.recursive.len() - 1
        });
        self.run_loop(frame, node, &over, recursive, 0)
    }

    fn run_loop(
        &mut self,
        frame: &Rc<Frame>,
        node: &'t ForLoop<'t>,
        over: &Value,
        recursive: Option<usize>,
        depth: usize,
    ) -> Result<(), Error> {
        let mut picked = Vec::new();
        for item in items(over)? {
            self.scope.chain.work(1)?;
            if let Some(filter) = &node.filter_expr {
                let inner = Frame::inside(frame);
                self.assign(&inner, &node.target, item.clone())?;
                let wanted = self.value(&inner, filter)?;
                if !truth(&wanted)? {
                    continue;
                }
            }
            picked.push(item);
        }
        if picked.is_empty() {
            return self.statements(&Frame::inside(frame), &node.else_body);
        }
        let (picked, last_seen) = (Arc::new(picked), Arc::default());
        for (at, item) in picked.iter().enumerate() {
            let inner = Frame::inside(frame);
            let items = Arc::clone(&picked);
            let state =
                LoopState { at, items, depth, recursive, last_seen: Arc::clone(&last_seen) };
            inner.set("loop", Value::from_object(state));
            self.assign(&inner, &node.target, item.clone())?;
            self.statements(&inner, &node.body)?;
        }
        Ok(())
    }

    /// `loop(items)` in a loop that is marked `recursive`.
    pub(super) fn recurse(&mut self, state: &LoopState, call: Call) -> Result<Value, Error> {
        let found = state.recursive.and_then(|number| self.recursive.get(number).cloned());
        let Some((node, frame)) = found else {
            return Err(refuse("`loop` can only be called inside a `recursive` loop"));
        };
        let Some(over) = call.positional.into_iter().next() else {
            return Err(refuse("`loop` needs items to iterate over"));
        };
        if let Some(error) = why_missing(&over) {
            return Err(carry(error.clone()));
        }
        let (recursive, depth) = (state.recursive, state.depth + 1);
        self.deeper(|this| {
            this.capture(|this| this.run_loop(&frame, node, &over, recursive, depth))
        })
    }
}
