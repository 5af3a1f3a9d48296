//! Parses the metadata of a file.

/// The bits of a mode that hold the file's type.
const TYPE: u32 = 0o170_000;

/// The metadata of a file, or of the target of a link. Times are in seconds since 1970.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Status {
    mode: u32,
    pub size: u64,
    /// When the content was last written.
    pub written: i64,
    /// The fraction of `written`, in nanoseconds.
    fraction: u32,
    /// When the content or the metadata last changed.
    pub changed: i64,
    /// When the file was created, if the file system and `stat` know that.
    pub born: Option<i64>,
    /// The device and the inode, which all paths of one file share.
    pub id: String,
    pub is_of_root: bool,
    owner: String,
    group: String,
}

impl Status {
    /// Parses the format of `print_statuses` in `collector.sh`, and ignores the path after the tab.
    pub(super) fn parse(line: &str) -> Option<Self> {
        let [mode, size, written, date, changed, born, id, uid, owner, group] =
            line.split('\t').next()?.split('|').collect::<Vec<_>>()[..]
        else {
            return None;
        };
        Some(Self {
            mode: u32::from_str_radix(mode, 16).ok()?,
            size: size.parse().ok()?,
            written: written.parse().ok()?,
            fraction: date.split(['.', ' ']).nth(2).and_then(|it| it.parse().ok()).unwrap_or(0),
            changed: changed.parse().ok()?,
            born: born.parse().ok().filter(|at| *at > 0),
            id: id.to_owned(),
            is_of_root: uid == "0",
            owner: owner.to_owned(),
            group: group.to_owned(),
        })
    }

    /// Whether it is a regular file.
    pub fn is_file(&self) -> bool {
        self.mode & TYPE == 0o100_000
    }

    /// The octal mode, the owner and the group.
    pub fn permissions(&self) -> [String; 3] {
        [format!("{:o}", self.mode & !TYPE), self.owner.clone(), self.group.clone()]
    }

    /// Orders files by when they were written.
    pub fn recency(&self) -> (i64, u32) {
        (self.written, self.fraction)
    }
}
