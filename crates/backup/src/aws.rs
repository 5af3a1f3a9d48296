//! Applies the AWS settings that the S3 client does not read itself: `AWS_PROFILE` and `AWS_CA_BUNDLE`.

use super::Access;
use object_store::Certificate;
use rrecover_base::{ini, text};

/// The keys of a profile that are used, and the variable that each stands for.
const KEYS: [(&str, &str); 6] = [
    ("aws_access_key_id", "AWS_ACCESS_KEY_ID"),
    ("aws_secret_access_key", "AWS_SECRET_ACCESS_KEY"),
    ("aws_session_token", "AWS_SESSION_TOKEN"),
    ("region", "AWS_DEFAULT_REGION"),
    ("endpoint_url", "AWS_ENDPOINT_URL"),
    ("ca_bundle", "AWS_CA_BUNDLE"),
];

fn variable<'a>(access: &'a Access, name: &str) -> Option<&'a str> {
    let found = access.settings.iter().rfind(|(known, _)| known == name);
    found.map(|(_, value)| value.as_str()).filter(|value| !value.is_empty())
}

/// The settings, with those of `AWS_PROFILE` that the environment lacks.
pub(super) fn with_profile(access: &Access) -> Access {
    let Some(profile) = variable(access, "AWS_PROFILE") else { return access.clone() };
    let home = variable(access, "HOME").unwrap_or_default();
    let files = [("AWS_CONFIG_FILE", "config"), ("AWS_SHARED_CREDENTIALS_FILE", "credentials")];
    let files = files.map(|(name, usual)| {
        variable(access, name).map_or_else(|| format!("{home}/.aws/{usual}"), str::to_owned)
    });
    let texts = files.iter().filter_map(|file| text::read(file.as_ref()).ok());
    let mut settings: Vec<_> = texts.flat_map(|text| settings_of(&text, profile)).collect();
    if variable(access, "AWS_ACCESS_KEY_ID").is_some() {
        settings.retain(|(name, _)| KEYS[..3].iter().all(|(_, secret)| name != secret));
    } else if settings.iter().all(|(name, _)| name != "AWS_ACCESS_KEY_ID") {
        // The credentials of a pod or an instance may serve.
        tracing::warn!(
            "warning: the profile `{profile}` has no `aws_access_key_id` in `{}`; for SSO or a role, export the \
             credentials first: `aws configure export-credentials --format env`",
            files.join("` or `")
        );
    }
    settings.retain(|(name, _)| variable(access, name).is_none());
    settings.extend(access.settings.iter().cloned());
    Access { settings, outage: access.outage }
}

/// What a profile sets in one file, as variables.
fn settings_of(text: &str, profile: &str) -> Vec<(String, String)> {
    let is_profile = |name: &str| name.trim().trim_start_matches("profile ").trim() == profile;
    let sections = ini::parse("", text).0.into_iter().filter(|it| is_profile(&it.name));
    let settings = sections.flat_map(|it| it.entries).flat_map(|entry| match &*entry.key {
        // Providers of S3 tell their users to nest the endpoint below this key.
        "s3" => settings_of(&format!("[{profile}]{}", entry.value), profile),
        key => {
            let known = KEYS.iter().filter(|(known, _)| *known == key);
            known.map(|(_, name)| ((*name).to_owned(), entry.value.clone())).collect()
        }
    });
    settings.collect()
}

/// The CAs that are trusted besides those of the system.
///
/// # Errors
/// If `AWS_CA_BUNDLE` names a file without certificates.
pub(super) fn certificates(access: &Access) -> Result<Vec<Certificate>, String> {
    let Some(path) = variable(access, "AWS_CA_BUNDLE") else { return Ok(Vec::new()) };
    let wrong = |reason: String| format!("`AWS_CA_BUNDLE` is `{path}`: {reason}");
    let text = std::fs::read(path).map_err(|error| wrong(error.to_string()))?;
    match Certificate::from_pem_bundle(&text) {
        Ok(found) if found.is_empty() => {
            Err(wrong("the file has no certificate in PEM format".to_owned()))
        }
        found => found.map_err(|error| wrong(error.to_string())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_profile_fills_in_what_the_environment_lacks() {
        let home = tempfile::tempdir().unwrap();
        std::fs::create_dir(home.path().join(".aws")).unwrap();
        let config = "[default]\nregion=a\n[profile ops]\r\nregion = b\r\ns3 =\r\n  endpoint_url = https://s3\r\n[profile sso]\nsso_session=x\n";
        std::fs::write(home.path().join(".aws/config"), config).unwrap();
        let credentials = "\u{feff}[ops]\naws_access_key_id = key\naws_session_token = token";
        std::fs::write(home.path().join(".aws/credentials"), credentials).unwrap();
        let access = |more: &[(&str, &str)]| {
            let all =
                [("HOME", home.path().to_str().unwrap())].into_iter().chain(more.iter().copied());
            let settings = all.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
            with_profile(&Access { settings, ..Access::default() })
        };
        let ops = access(&[("AWS_PROFILE", "ops")]);
        assert_eq!(variable(&ops, "AWS_DEFAULT_REGION"), Some("b"));
        assert_eq!(variable(&ops, "AWS_ACCESS_KEY_ID"), Some("key"));
        assert_eq!(variable(&ops, "AWS_ENDPOINT_URL"), Some("https://s3"));
        let own = access(&[("AWS_PROFILE", "ops"), ("AWS_ACCESS_KEY_ID", "own")]);
        assert_eq!(variable(&own, "AWS_SESSION_TOKEN"), None);
        assert_eq!(variable(&access(&[("AWS_PROFILE", "sso")]), "AWS_ACCESS_KEY_ID"), None);
        // The S3 client takes the first region that it is given.
        let moved = access(&[("AWS_PROFILE", "ops"), ("AWS_DEFAULT_REGION", "c")]);
        assert!(moved.settings.iter().all(|(_, value)| value != "b"));
    }
}
