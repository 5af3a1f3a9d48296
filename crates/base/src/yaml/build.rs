//! Builds [`Node`]s from parser events.

use super::scalar::resolve_plain;
use super::{Node, NodeKind, mistakes, spaces};
use crate::error::{Location, Problem};
use saphyr_parser::{Event, Parser, ScalarStyle, Span, Tag};
use serde_json::Value;
use std::collections::HashMap;

/// Deeper nesting than any inventory has; it keeps a hostile file from exhausting the stack.
const MAX_DEPTH: usize = 100;

/// More nodes than any inventory needs from aliases: keeps alias bombs out.
const MAX_ALIASED_NODES: usize = 100_000;

/// All documents of `text`. `file` is the name to show in messages.
pub fn parse(file: &str, text: &str) -> Result<Vec<Node>, Problem> {
    documents(file, text).map_err(|problem| match problem.hint {
        Some(_) => problem,
        None => problem.hint(mistakes::LOOK),
    })
}

fn documents(file: &str, text: &str) -> Result<Vec<Node>, Problem> {
    let mut builder = Builder {
        file,
        text,
        events: Parser::new_from_str(text),
        anchors: HashMap::new(),
        aliased: 0,
        plain: false,
        has_no_break_spaces: text.contains(spaces::NO_BREAK),
    };
    let mut documents = Vec::new();
    while let Some((event, span)) = builder.next()? {
        match event {
            Event::StreamStart | Event::DocumentStart(_) | Event::DocumentEnd | Event::Nothing => {}
            Event::StreamEnd => break,
            event => documents.push(builder.node(event, span, 0)?),
        }
    }
    Ok(documents)
}

struct Builder<'a> {
    file: &'a str,
    text: &'a str,
    events: Parser<'a, saphyr_parser::StrInput<'a>>,
    anchors: HashMap<usize, Node>,
    aliased: usize,
    /// Whether the last node is a scalar without quotes and tag.
    plain: bool,
    has_no_break_spaces: bool,
}

impl<'a> Builder<'a> {
    fn next(&mut self) -> Result<Option<(Event<'a>, Span)>, Problem> {
        self.events.next_event().transpose().map_err(|error| {
            let mark = error.marker();
            if let Some(problem) = spaces::misplaced(self.file, self.text, mark.line()) {
                return problem;
            }
            // The parser counts bytes, not characters, in some lines that it does not understand.
            let line = self.text.lines().nth(mark.line().saturating_sub(1)).unwrap_or_default();
            let column = (mark.col() + 1).min(line.chars().count() + 1);
            let location = Location::new(self.file, mark.line().max(1), column);
            let (what, hint) = mistakes::explained(error.info(), line);
            Problem::at(location, format!("not valid YAML: {what}")).hint(hint)
        })
    }

    fn location(&self, span: Span) -> Location {
        Location::new(self.file, span.start.line(), span.start.col() + 1)
    }

    fn node(&mut self, event: Event<'a>, span: Span, depth: usize) -> Result<Node, Problem> {
        let location = self.location(span);
        if depth > MAX_DEPTH {
            return Err(Problem::at(
                location,
                format!("the YAML is nested deeper than {MAX_DEPTH} levels"),
            ));
        }
        self.plain = matches!(event, Event::Scalar(_, ScalarStyle::Plain, _, None));
        if self.plain && self.has_no_break_spaces {
            spaces::check(self.file, self.text, &location)?;
        }
        let (anchor, kind) = match event {
            Event::Alias(id) => return self.alias(id, location),
            Event::Scalar(text, style, anchor, tag) => {
                (anchor, scalar(&text, style, tag.as_deref()))
            }
            Event::SequenceStart(anchor, _) => (anchor, self.sequence(depth)?),
            Event::MappingStart(anchor, _) => (anchor, self.mapping(depth)?),
            _ => return Err(Problem::at(location, "not valid YAML: unexpected end")),
        };
        let node = Node { location, kind };
        if anchor > 0 {
            self.anchors.insert(anchor, node.clone());
        }
        Ok(node)
    }

    fn alias(&mut self, id: usize, location: Location) -> Result<Node, Problem> {
        let Some(node) = self.anchors.get(&id) else {
            return Err(Problem::at(
                location,
                "an alias refers to a value that contains the alias",
            ));
        };
        self.aliased += count(node);
        if self.aliased > MAX_ALIASED_NODES {
            return Err(Problem::at(location, "aliases expand to too many nodes"));
        }
        Ok(node.clone())
    }

    fn child(&mut self, depth: usize, end: &Event<'a>) -> Result<Option<Node>, Problem> {
        match self.next()? {
            Some((event, _)) if event == *end => Ok(None),
            Some((event, span)) => self.node(event, span, depth + 1).map(Some),
            None => Ok(None),
        }
    }

    fn sequence(&mut self, depth: usize) -> Result<NodeKind, Problem> {
        let mut items = Vec::new();
        while let Some(item) = self.child(depth, &Event::SequenceEnd)? {
            items.push(item);
        }
        Ok(NodeKind::Sequence(items))
    }

    fn mapping(&mut self, depth: usize) -> Result<NodeKind, Problem> {
        let mut merged = Vec::new();
        let mut entries = Vec::new();
        while let Some(key) = self.child(depth, &Event::MappingEnd)? {
            let location = key.location.clone();
            usable(&key)?;
            let merges = self.plain && key.as_str() == Some("<<");
            let value = self
                .child(depth, &Event::MappingEnd)?
                .ok_or_else(|| Problem::at(location, "a key has no value"))?;
            if merges {
                merge(&value, &mut merged)?;
            } else {
                entries.push((key, value));
            }
        }
        if merged.is_empty() {
            return Ok(NodeKind::Mapping(entries));
        }
        Ok(NodeKind::Mapping(over(merged, entries)))
    }
}

/// The mapping's own keys win over merged ones, and a later merged one over an earlier, in whose place it stands: as
/// in a dict of Python. What lost is no duplicate.
fn over(merged: Vec<(Node, Node)>, own: Vec<(Node, Node)>) -> Vec<(Node, Node)> {
    let name = |key: &Node| key.as_str().map(str::to_owned);
    let mut all: Vec<(Node, Node)> = Vec::new();
    let mut places: HashMap<String, usize> = HashMap::new();
    for (key, value) in merged {
        let place = name(&key).map(|name| *places.entry(name).or_insert(all.len()));
        put(&mut all, place, (key, value));
    }
    for (key, value) in own {
        let place = name(&key).and_then(|name| places.remove(&name));
        put(&mut all, place, (key, value));
    }
    all
}

fn put(all: &mut Vec<(Node, Node)>, place: Option<usize>, entry: (Node, Node)) {
    match place.and_then(|place| all.get_mut(place)) {
        Some(before) => *before = entry,
        None => all.push(entry),
    }
}

/// Refuses keys that Python cannot have in a dict.
fn usable(key: &Node) -> Result<(), Problem> {
    let at = || key.location.clone();
    match &key.kind {
        NodeKind::Mapping(_) => {
            let (what, hint) = mistakes::BARE_TEMPLATE;
            Err(Problem::at(at(), format!("not valid YAML: {what}")).hint(hint))
        }
        NodeKind::Sequence(_) => Err(Problem::at(at(), "not valid YAML: a key cannot be a list")
            .hint("put the key in quotes")),
        _ => Ok(()),
    }
}

/// Takes the entries of `<<: *a` or `<<: [*a, *b]`; the earlier mapping of a list wins.
fn merge(value: &Node, into: &mut Vec<(Node, Node)>) -> Result<(), Problem> {
    match &value.kind {
        NodeKind::Mapping(entries) => into.extend(entries.iter().cloned()),
        NodeKind::Sequence(items) => {
            for item in items.iter().rev() {
                into.extend(item.mapping("each merged value")?.iter().cloned());
            }
        }
        _ => return Err(value.must_be("the value of `<<`", "a mapping or a list of mappings")),
    }
    Ok(())
}

fn scalar(text: &str, style: ScalarStyle, tag: Option<&Tag>) -> NodeKind {
    match tag {
        Some(tag) if tag.handle == "!" => {
            NodeKind::Tagged { tag: format!("!{}", tag.suffix), text: text.to_owned() }
        }
        Some(tag) if tag.suffix == "str" => NodeKind::Scalar(Value::String(text.to_owned())),
        None if style != ScalarStyle::Plain => NodeKind::Scalar(Value::String(text.to_owned())),
        _ => NodeKind::Scalar(resolve_plain(text)),
    }
}

fn count(node: &Node) -> usize {
    1 + match &node.kind {
        NodeKind::Sequence(items) => items.iter().map(count).sum(),
        NodeKind::Mapping(entries) => entries.iter().map(|(k, v)| count(k) + count(v)).sum(),
        _ => 0,
    }
}
