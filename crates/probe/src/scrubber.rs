//! Redacts secrets from the support bundle and from quoted logs, erring on the side of redacting too much.
//!
//! rrecover knows only the secrets that it uses itself. Logs may contain other secrets, which are matched by pattern.

use regex::{Captures, Regex};
use rrecover_base::redact::{Redactor, Secret};
use rrecover_playbook::journal::{STRUCK_OUT, clean_variables};
use rrecover_state::kube::last_ran::secrets::{REDACTED, unknown_values};
use serde_json::{Map, Value};
use std::sync::LazyLock;

/// Shorter values of secret variables, such as `true` or `etcd`, would be found everywhere.
const SHORTEST: usize = 6;

/// A name that suggests a secret.
const NAME: &str = r"(?i:[\w.-]*(?:pass|secret|token|credential|auth|key|discovery)[\w.-]*)";
/// The same for quoted errors. These often name key files and authentication, and would be useless without the next word.
const NAME_IN_QUOTES: &str =
    r"(?i-u:[\w.-]*(?:pass|secret|token|credential|(?:api|access)[_-]?key)[\w.-]*)";
/// The maximum length of a quoted error, in characters.
const LONGEST_QUOTE: usize = 400;
/// A value, with its quotes if it has any.
const VALUE: &str = r#"\\".*?\\"|"(?:[^"\\]|\\.)*"|'[^']*'|[^\s"']+"#;

/// Redacts text and JSON.
pub struct Scrubber {
    /// The secrets of this process, and those learned here. They are separate so that the screen is not affected.
    known: [Redactor; 2],
    /// Each has the group `secret`.
    forms: Vec<Regex>,
}

impl Scrubber {
    /// Starts with the secrets that `redactor` knows.
    pub fn new(redactor: Redactor) -> Result<Self, regex::Error> {
        Self::for_names(redactor, NAME)
    }

    /// `name` is the pattern of the names whose values are redacted.
    fn for_names(redactor: Redactor, name: &str) -> Result<Self, regex::Error> {
        let forms = [
            r"(?i)\b(?:bearer|basic) +(?<secret>[\w.+/=-]{8,})".to_owned(),
            r"://(?<secret>[^/\s]+)@".to_owned(),
            format!(r#"{name}\\?["']?[ \t]*[=:][ \t]*(?<secret>{VALUE})"#),
            format!(r"--{name} +(?<secret>{VALUE})"),
            // etcd logs its environment when it starts, in one of these forms.
            format!(r#"variable-value":(?<secret>{VALUE})"#),
            r#"variable\W+ETCD_\w+=(?<secret>(?:[^"\\\n]|\\.)+)"#.to_owned(),
            // A JSON web token, a bootstrap token, a server's join token, an age key.
            r"\b(?<secret>eyJ[\w-]{8,}\.[\w.-]+|[a-z0-9]{6}\.[a-z0-9]{16}\b|K10\w+::\S+|AGE-SECRET-\S+)".to_owned(),
            // Base64, such as the rest of a key whose first line was cut off. Digests have no capitals.
            r"(?<secret>[A-Za-z0-9+/]*[A-Z][A-Za-z0-9+/]{40,}=*)".to_owned(),
        ];
        let forms = forms.iter().map(|form| Regex::new(form)).collect::<Result<_, _>>()?;
        Ok(Self { known: [redactor, Redactor::default()], forms })
    }

    /// Learns the texts in `value` that are secrets by `name`, or by a key on the way to them.
    pub fn learn(&self, name: &str, value: &Value) {
        match value {
            Value::String(text)
                if is_secret(name) && text.len() >= SHORTEST && may_be_secret(text) =>
            {
                self.known[1].add(&Secret::new(text));
            }
            Value::Array(items) => items.iter().for_each(|item| self.learn(name, item)),
            Value::Object(fields) => {
                for (key, value) in fields {
                    self.learn(if is_secret(name) { name } else { key }, value);
                }
            }
            _ => {}
        }
    }

    /// Learns the values of a host's configuration that are not known to be harmless. A process may log them.
    pub fn learn_configuration(&self, text: &str) {
        for value in unknown_values(text) {
            if value.len() >= SHORTEST && may_be_secret(value) {
                self.known[1].add(&Secret::new(value));
            }
        }
    }

    /// `text` without secrets.
    pub fn text(&self, text: &str) -> String {
        let redact = |found: &Captures<'_>| match (found.get(0), found.name("secret")) {
            (Some(whole), Some(secret))
                if may_be_secret(secret.as_str().trim_matches(['"', '\\', ','])) =>
            {
                let (text, start) = (whole.as_str(), whole.start());
                // A line of JSON stays valid.
                let quote = ["\\\"", "\""]
                    .into_iter()
                    .find(|it| secret.as_str().starts_with(it))
                    .unwrap_or_default();
                [
                    &text[..secret.start() - start],
                    quote,
                    STRUCK_OUT,
                    quote,
                    &text[secret.end() - start..],
                ]
                .concat()
            }
            _ => found[0].to_owned(),
        };
        let text = self.known.iter().fold(text.to_owned(), |text, known| known.clean(&text));
        self.forms.iter().fold(text, |text, form| form.replace_all(&text, redact).into_owned())
    }

    /// `value` without secrets; `name` is its key.
    pub fn json(&self, name: &str, value: Value) -> Value {
        match value {
            Value::String(text) if is_secret(name) && may_be_secret(&text) => STRUCK_OUT.into(),
            Value::String(text) => self.text(&text).into(),
            Value::Array(items) => items.into_iter().map(|item| self.json(name, item)).collect(),
            Value::Object(fields) => {
                let field = |(key, value): (String, Value)| {
                    // A setting of etcd is `NAME: {value, source}`.
                    let value = self.json(if key == "value" { name } else { &key }, value);
                    (self.text(&key), value)
                };
                Value::Object(fields.into_iter().map(field).collect())
            }
            other => other,
        }
    }
}

/// Whether a journal would redact a variable of this name.
fn is_secret(name: &str) -> bool {
    clean_variables(&Map::from_iter([(name.to_owned(), Value::Null)]))
        .values()
        .any(Value::is_string)
}

/// Switches, durations and the paths of keys are not secrets, and often the clue. Base64 can start with a slash, but has capitals.
fn may_be_secret(text: &str) -> bool {
    let is_path = |rest: &str| rest.contains('/') && !rest.contains(char::is_uppercase);
    let is_duration = text.len() < 12 && text.parse::<jiff::SignedDuration>().is_ok();
    !is_duration
        && !matches!(text, "" | "true" | "false")
        && !text.strip_prefix('/').is_some_and(is_path)
}

/// Redacts an error from a host's log, and shortens it to a few lines.
pub fn redact_quote(text: &str) -> String {
    static SCRUBBER: LazyLock<Option<Scrubber>> =
        LazyLock::new(|| Scrubber::for_names(Redactor::default(), NAME_IN_QUOTES).ok());
    let text = SCRUBBER.as_ref().map_or_else(|| STRUCK_OUT.to_owned(), |it| it.text(text));
    let letters: Vec<char> = text.chars().collect();
    if letters.len() <= LONGEST_QUOTE {
        return text;
    }
    // Go wraps errors from the outside in: the start names the operation, and the end the cause.
    let (start, end) =
        (&letters[..LONGEST_QUOTE / 4], &letters[letters.len() - LONGEST_QUOTE * 3 / 4..]);
    format!("{} … {}", String::from_iter(start), String::from_iter(end))
}

/// Redacts the value of a command-line flag.
pub fn redact_flag(name: &str, value: &str) -> String {
    let is_named = ["pass", "secret", "token", "credential"].iter().any(|word| name.contains(word));
    let is_secret = (is_named || value.contains('@')) && may_be_secret(value);
    if is_secret { REDACTED } else { value }.to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn secrets_are_found_by_their_form() {
        let scrubber = Scrubber::new(Redactor::default()).unwrap();
        for line in [
            "db_password=hunter2 user=x",
            "PASSWORD: 'a hunter2'",
            r#"{"secret-access-key":"a \" hunter2"}"#,
            r#"{"msg":"{\"token\":\"a hunter2\"}"}"#,
            "server --token hunter2",
            "Authorization: Bearer hunter2hunter2",
            "mysql://root:a@hunter2@tcp(db)/x",
            r#""variable-name":"ETCD_X","variable-value":"hunter2""#,
            r#""environment-variable":"ETCD_X=a hunter2""#,
            "unrecognized environment variable ETCD_X=a hunter2",
            "join with abcdef.hunter2hunter2ab now",
            "eyJhbGciOiJSUzI1NiJ9.hunter2.c2ln",
            "K10abc::server:hunter2",
            "/IIEvQIBADANBgkqhkiG9w0BAQEFAASCBKcwggSj/hunter2AgEAAoIBAQC7VJTUt9",
            "-----BEGIN EC PRIVATE KEY-----\nhunter2\n-----END EC PRIVATE KEY-----",
        ] {
            assert!(!scrubber.text(line).contains("hunter2"), "{}", scrubber.text(line));
        }
    }

    #[test]
    fn quotes_and_flags_keep_paths_and_lose_secrets() {
        let error = "open /etc/kubernetes/pki/sa.key: no such file or directory";
        assert_eq!(redact_quote(error), error);
        assert_eq!(redact_quote("bad token=hunter2"), "bad token=***");
        assert_eq!(redact_flag("token-auth-file", "/etc/tokens.csv"), "/etc/tokens.csv");
        assert_eq!(redact_flag("oidc-client-secret", "hunter2"), "***");
        assert_eq!(redact_flag("etcd-servers", "https://root:hunter2@etcd"), "***");
    }

    #[test]
    fn evidence_stays() {
        let scrubber = Scrubber::new(Redactor::default()).unwrap();
        for line in [
            "open key-file=/etc/ssl/etcd/ssl/member-node1-key.pem: permission denied",
            r#"client-cert-auth = true, "discovery-url":"""#,
            "authentication handshake failed: x509: certificate has expired",
            "etcd2=https://10.0.0.2:2380 in run 01MACACMH22T9XFWFPD64BAW6W",
            &format!("sha256 {}", "0a".repeat(32)),
        ] {
            assert_eq!(scrubber.text(line), line);
        }
    }

    #[test]
    fn values_of_secret_variables_are_redacted_wherever_they_occur() {
        let scrubber = Scrubber::new(Redactor::default()).unwrap();
        scrubber.learn("users", &json!([{"name": "someone", "password": "hunter2"}]));
        scrubber.learn("kube_token_auth", &json!("true"));
        let value =
            json!({"log": ["someone hunter2 true"], "A_TOKEN": {"value": "x", "source": "f:1"}});
        let clean =
            json!({"log": ["someone *** true"], "A_TOKEN": {"value": "***", "source": "f:1"}});
        assert_eq!(scrubber.json("", value), clean);
    }

    #[test]
    fn a_long_quotation_keeps_its_last_operation_with_the_reason() {
        let pod = format!("kube-scheduler-cp1.prod.example.org_kube-system({})", "a1".repeat(16));
        let cause = format!(
            "generate sandbox config for pod \"{pod}\": open /run/systemd/resolve/resolv.conf: no such file or directory"
        );
        let cause = format!("CreatePodSandboxError: \"Failed to {cause}");
        let quote = redact_quote(&format!(
            "Error syncing pod, skipping: {pod}: failed to CreatePodSandbox for {pod} with {cause}"
        ));
        assert!(quote.contains('…') && quote.ends_with(&cause), "{quote}");
    }
}
