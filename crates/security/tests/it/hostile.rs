//! Damaged messages of logins, and damaged lines of configuration. Nothing may panic, and no one gets in without the password.

#[expect(unreachable_pub, reason = "public in the crate of the fuzz targets")]
#[path = "../../../../fuzz/src/login.rs"]
mod login;

use proptest::prelude::*;

/// Messages and lines as they should be.
const GOOD: &[&str] = &[
    "\0u\0p",
    "n,,n=u,r=abc\0c=biws,r=abcnonce,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=",
    "n,a=u,n=u,r=abc,tokenauth=true",
    "r=nonceabc,s=c2FsdA==,i=4\0v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=",
    "a.b.PlainLoginModule required username=\"u\" user_ana='p' ;",
    r"RULE:^CN=(.*?),OU=(.*?)$/$1@$2/L, DEFAULT",
];

proptest! {
    #[test]
    fn damaged_logins_are_refused(
        which in 0..GOOD.len(),
        choice: u8,
        cut in 0_usize..120,
        put in proptest::collection::vec(any::<u8>(), 0..6),
        at in 0_usize..120,
    ) {
        let mut text = GOOD[which].as_bytes().to_vec();
        text.truncate(cut);
        let at = at.min(text.len());
        text.splice(at..at, put);
        login::run(&[&[choice], &text[..]].concat());
    }
}
