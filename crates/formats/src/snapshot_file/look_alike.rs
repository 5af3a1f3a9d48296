//! Recognizes files that are mistaken for snapshots: archives, encrypted files and error pages.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::Path;

/// Enough for every beginning below, and for where `tar` has its own.
const HEAD: usize = 512;
/// How much of a text is shown.
const SHOWN: usize = 60;

/// How packed files begin, what they are, and the command that opens one; `{}` is its path.
const PACKED: [(&[u8], &str, &str); 7] = [
    (b"\x1f\x8b", "compressed with gzip", "gunzip -c {} >snapshot.db"),
    (b"PK\x03\x04", "a zip archive", "unzip {}"),
    (b"\x28\xb5\x2f\xfd", "compressed with zstd", "zstd -d {} -o snapshot.db"),
    (b"\xfd7zXZ\0", "compressed with xz", "xz -dc {} >snapshot.db"),
    (b"BZh", "compressed with bzip2", "bunzip2 -c {} >snapshot.db"),
    (b"7z\xbc\xaf\x27\x1c", "a 7z archive", "7z x {}"),
    (b"age-encryption.org/", "encrypted with age", "age -d -i KEYFILE -o snapshot.db {}"),
];
const TAR: (std::ops::Range<usize>, &[u8]) = (257..262, b"ustar");

/// What the file is, and what to do with it; `None` when it may be a snapshot.
pub(super) fn recognize(path: &Path, file: &File) -> io::Result<Option<(String, String)>> {
    let mut head = vec![0; HEAD];
    let read = file.read_at(&mut head, 0)?;
    head.truncate(read);
    let packed = |what: &str, command: &str| {
        let path = rrecover_base::quote(&path.display().to_string());
        let command = command.replace("{}", &path);
        (format!("the file is {what}"), format!("unpack the file, and use the result: `{command}`"))
    };
    if let Some((_, what, command)) = PACKED.iter().find(|(begin, ..)| head.starts_with(begin)) {
        return Ok(Some(packed(what, command)));
    }
    if head.get(TAR.0) == Some(TAR.1) {
        return Ok(Some(packed("a tar archive", "tar -xf {}")));
    }
    Ok(text(&head).map(|shown| {
        let way_out =
            "download the snapshot again, and check that the download ends without an error";
        (
            format!("the file is text that begins with `{shown}`, such as a saved error page"),
            way_out.to_owned(),
        )
    }))
}

/// The beginning of the file when it is text: a database has zeros in its first bytes.
fn text(head: &[u8]) -> Option<String> {
    let text = match std::str::from_utf8(head) {
        Ok(text) => text,
        // The last character may be cut in two.
        Err(error) if error.error_len().is_none() => {
            std::str::from_utf8(&head[..error.valid_up_to()]).ok()?
        }
        Err(_) => return None,
    };
    let printable = |c: char| !c.is_control() || c.is_whitespace();
    let line = text.lines().map(str::trim).find(|line| !line.is_empty())?;
    text.chars().all(printable).then(|| line.chars().take(SHOWN).collect())
}

#[cfg(test)]
mod tests {
    use super::super::inspect;

    fn said(name: &str, bytes: &[u8]) -> (String, String) {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join(name);
        std::fs::write(&path, bytes).unwrap();
        let error = inspect(&path).unwrap_err();
        let place = format!("{}/", directory.path().display());
        (error.to_string().replace(&place, ""), error.way_out().replace(&place, ""))
    }

    #[test]
    fn archives_are_called_what_they_are_with_the_command_that_opens_them() {
        for (name, bytes, what, command) in [
            (
                "s.db.gz",
                &b"\x1f\x8b\x08\0"[..],
                "compressed with gzip",
                "`gunzip -c s.db.gz >snapshot.db`",
            ),
            ("s", &b"PK\x03\x04\x14\0"[..], "a zip archive", "`unzip s`"),
            ("s", &[&[0; 257][..], b"ustar\0"].concat(), "a tar archive", "`tar -xf s`"),
        ] {
            let (message, way_out) = said(name, bytes);
            assert_eq!(message, format!("`{name}` is not an etcd snapshot: the file is {what}"));
            assert!(way_out.ends_with(command), "{way_out}");
        }
    }

    #[test]
    fn a_saved_error_page_is_shown() {
        let (message, way_out) =
            said("s.db", b"\n<?xml version=\"1.0\"?><Error><Code>AccessDenied</Code>");
        assert!(message.contains("text that begins with `<?xml version"), "{message}");
        assert!(way_out.starts_with("download the snapshot again"), "{way_out}");
    }
}
