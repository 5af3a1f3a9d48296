use super::*;

#[test]
fn each_distribution_is_found_by_its_name() {
    for one in Distribution::OTHERS {
        assert_eq!(Distribution::named(one.name()), Some(one));
        assert!(one.conventions().mark.is_some(), "{one:?}");
    }
}
