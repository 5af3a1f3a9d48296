//! Files as editors save them: what is read is text, and is written again as it was found.

use rrecover_base::text;

pub fn run(data: &[u8]) {
    match text::decode_with_form(data) {
        Ok((read, form)) => {
            assert_eq!(form.encode(&read), data, "another file than was read");
            assert_eq!(text::decode(data).as_ref(), Ok(&read));
            assert!(read.contains('\n') || !read.contains('\r'), "a line that does not end");
            if let Some((column, hidden)) = text::invisible(&read) {
                assert_eq!(read.chars().nth(column - 1), Some(hidden));
                assert!(text::code(hidden).starts_with("U+"));
            }
        }
        Err(undecodable) => {
            let problem = undecodable.problem("hosts.ini");
            let Some(at) = &problem.location else { panic!("a mistake without a place") };
            let lines = data.iter().filter(|byte| b"\n\r".contains(byte)).count() + 1;
            assert!((1..=lines).contains(&at.line), "{problem}: there are {lines} lines");
            assert!((1..=data.len()).contains(&at.column), "{problem}: no line is that long");
        }
    }
}
