//! Safe wrappers for the few functions of `gssapi.h` (RFC 2744), `gssapi_ext.h` and `krb5.h` that SASL needs. All of them
//! may block.
//!
//! The signatures use references wherever C allows it, so a call is safe if each handle is null or of the right kind.
#![expect(unsafe_code, reason = "the library is loaded at run time")]

use std::ffi::{CStr, CString, c_char, c_int, c_void};
use std::marker::PhantomData;
use std::ptr::null_mut;
use std::sync::LazyLock;
use std::time::Duration;

use libloading::Library;
use security::sasl::{GssContext, SaslError};

use super::error::GssError;

const FILE_NAME: &str = "libgssapi_krb5.so.2";
const KERBEROS: Oid = Oid::new(b"\x2a\x86\x48\x86\xf7\x12\x01\x02\x02");
const PRINCIPAL_NAME: Oid = Oid::new(b"\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x01");
const HOST_BASED_NAME: Oid = Oid::new(b"\x2a\x86\x48\x86\xf7\x12\x01\x02\x01\x04");
const COMPLETE: u32 = 0;
const CONTINUE_NEEDED: u32 = 1;
/// `GSS_S_NO_CRED` and `GSS_S_FAILURE`, whose texts only distract from that of the minor status.
const VAGUE_FAILURES: [u32; 2] = [7 << 16, 13 << 16];
/// Mutual authentication, sequence numbers and integrity.
const CONTEXT_FLAGS: u32 = 2 | 8 | 32;

type Result<T, E = GssError> = std::result::Result<T, E>;
type RawHandle = *mut c_void;
/// An optional argument that is always `None`.
type Unused = Option<&'static c_void>;

#[repr(C)]
struct Oid(u32, *const u8);
#[repr(C)]
struct OidSet<'a>(usize, &'a Oid);
#[repr(C)]
struct KeyValueSet(u32, *const [*const c_char; 2]);
#[repr(C)]
struct Input<'a>(usize, *const u8, PhantomData<&'a [u8]>);
/// A buffer that the library allocates.
#[repr(C)]
#[derive(Default)]
struct Output(usize, *mut u8);

macro_rules! functions {
    (gss { $($name:ident($($argument:ty),*);)* } krb5 { $($krb5_name:ident: $signature:ty;)* }) => {
        /// Each GSS-API function takes the minor status first, and returns the major status. The others are those of
        /// `libkrb5`, which the library links to.
        struct Functions {
            $($name: unsafe extern "C" fn(&mut u32, $($argument),*) -> u32,)*
            $($krb5_name: $signature,)*
        }

        fn load() -> Result<Functions, libloading::Error> {
            // SAFETY: the library's initializers have no preconditions.
            let library = Box::leak(Box::new(unsafe { Library::new(FILE_NAME) }?));
            Ok(Functions {
                // SAFETY: the signature is that of the header, and the library is never unloaded.
                $($name: *unsafe { library.get(stringify!($name)) }?,)*
                // SAFETY: as above.
                $($krb5_name: *unsafe { library.get(stringify!($krb5_name)) }?,)*
            })
        }
    };
}

functions! {
    gss {
        gss_import_name(&Input<'_>, &Oid, &mut RawHandle);
        gss_canonicalize_name(RawHandle, &Oid, &mut RawHandle);
        gss_display_name(RawHandle, &mut Output, Unused);
        gss_acquire_cred_from(RawHandle, u32, &OidSet<'_>, c_int, &KeyValueSet, &mut RawHandle, Unused, Unused);
        gss_init_sec_context(
            RawHandle, &mut RawHandle, RawHandle, &Oid, u32, u32, Unused, &Input<'_>, Unused, &mut Output, Unused, Unused
        );
        gss_accept_sec_context(
            &mut RawHandle, RawHandle, &Input<'_>, Unused, &mut RawHandle, Unused, &mut Output, Unused, Unused, Unused
        );
        gss_inquire_cred(RawHandle, Unused, &mut u32, Unused, Unused);
        gss_wrap(RawHandle, c_int, u32, &Input<'_>, Unused, &mut Output);
        gss_unwrap(RawHandle, &Input<'_>, &mut Output, Unused, Unused);
        gss_display_status(u32, c_int, &Oid, &mut u32, &mut Output);
        gss_release_buffer(&mut Output);
        gss_release_name(&mut RawHandle);
        gss_release_cred(&mut RawHandle);
        gss_delete_sec_context(&mut RawHandle, Unused);
    }
    krb5 {
        krb5_init_context: unsafe extern "C" fn(&mut RawHandle) -> i32;
        krb5_free_context: unsafe extern "C" fn(RawHandle);
        krb5_get_host_realm: unsafe extern "C" fn(RawHandle, *const c_char, &mut *mut *mut c_char) -> i32;
        krb5_free_host_realm: unsafe extern "C" fn(RawHandle, *mut *mut c_char) -> i32;
        krb5_kt_default_name: unsafe extern "C" fn(RawHandle, *mut c_char, c_int) -> i32;
    }
}

static FUNCTIONS: LazyLock<Result<Functions, String>> = LazyLock::new(|| {
    load().map_err(|error| {
        let cause = std::error::Error::source(&error).unwrap_or(&error);
        format!("MIT Kerberos ({FILE_NAME}) cannot be loaded: {cause}; install the package libgssapi-krb5-2 or krb5-libs")
    })
});

/// Calls a function, and evaluates to its major and minor status.
macro_rules! call {
    ($name:ident($($argument:expr),*)) => {
        FUNCTIONS.as_ref().map(|functions| {
            let mut minor = 0;
            // SAFETY: the callers pass handles of the right kinds, which they own, and buffers that outlive the call.
            let major = unsafe { (functions.$name)(&mut minor, $($argument),*) };
            (major, minor)
        })
    };
}

/// Must run on the thread of the call, where the library keeps the details of its last error.
fn require(expected: u32, status: Result<(u32, u32), &String>) -> Result<()> {
    let (major, minor) = status.map_err(String::clone)?;
    if major == expected {
        return Ok(());
    }
    let parts = [(major, 1), (minor, 2)].into_iter();
    let texts = parts
        .filter(|(code, _)| *code != 0 && (minor == 0 || !VAGUE_FAILURES.contains(code)))
        .map(|(code, kind)| {
            let mut text = Output::default();
            let _status = call!(gss_display_status(code, kind, &KERBEROS, &mut 0, &mut text));
            // It can quote names from the peer's ticket.
            String::from_utf8_lossy(&text.to_vec()).replace(char::is_control, "")
        });
    let message = Vec::from_iter(texts).join(": ");
    Err(GssError { message, minor })
}

/// Fails if the library is missing.
pub(super) fn check_installed() -> Result<(), String> {
    FUNCTIONS.as_ref().map(drop).map_err(String::clone)
}

impl Oid {
    #[expect(clippy::cast_possible_truncation, reason = "the constants are short")]
    const fn new(bytes: &'static [u8]) -> Self {
        Self(bytes.len() as u32, bytes.as_ptr())
    }
}

const fn input(bytes: &[u8]) -> Input<'_> {
    Input(bytes.len(), bytes.as_ptr(), PhantomData)
}

impl Output {
    fn to_vec(&self) -> Vec<u8> {
        if self.1.is_null() {
            return Vec::new();
        }
        // SAFETY: the library has filled that many bytes, which stay allocated until the drop.
        unsafe { std::slice::from_raw_parts(self.1, self.0) }.to_vec()
    }
}

/// A `krb5_context`, which has the contents of `krb5.conf`.
pub(super) struct Krb5Config(RawHandle, &'static Functions);

impl Krb5Config {
    /// `None` if the library or the file is unusable, which the GSS-API functions report.
    pub(super) fn read() -> Option<Self> {
        let (functions, mut context) = (FUNCTIONS.as_ref().ok()?, null_mut());
        // SAFETY: the function only writes the handle.
        let code = unsafe { (functions.krb5_init_context)(&mut context) };
        (code == 0).then(|| Self(context, functions))
    }

    /// The host's realm according to `[domain_realm]`.
    pub(super) fn realm_of(&self, host: &str) -> Option<String> {
        let (host, mut realms) = (CString::new(host).ok()?, null_mut());
        // SAFETY: the context is valid, and the name outlives the call.
        if unsafe { (self.1.krb5_get_host_realm)(self.0, host.as_ptr(), &mut realms) } != 0 {
            return None;
        }
        // SAFETY: after a success, the list has C strings and then a null pointer.
        let first = unsafe { *realms };
        // SAFETY: the string stays allocated until the list is freed.
        let realm = (!first.is_null()).then(|| unsafe { CStr::from_ptr(first) }.to_owned());
        // SAFETY: the library has allocated the list, and nothing refers to it.
        unsafe { (self.1.krb5_free_host_realm)(self.0, realms) };
        realm?.into_string().ok().filter(|realm| !realm.is_empty())
    }

    /// The name in `KRB5_KTNAME` or `default_keytab_name`, or else the system's keytab.
    pub(super) fn default_keytab(&self) -> Option<String> {
        let mut name = [0_u8; 4096];
        let size = name.len().try_into().ok()?;
        // SAFETY: the context is valid, and the buffer has that size.
        let code = unsafe { (self.1.krb5_kt_default_name)(self.0, name.as_mut_ptr().cast(), size) };
        let name = CStr::from_bytes_until_nul(&name)
            .ok()
            .filter(|_| code == 0)?;
        name.to_str().ok().map(str::to_owned)
    }
}

impl Drop for Krb5Config {
    fn drop(&mut self) {
        // SAFETY: the context is valid, and is not used again.
        unsafe { (self.1.krb5_free_context)(self.0) }
    }
}

/// A `gss_name_t`. The default one means the principal of the ticket cache.
#[derive(Debug, Default)]
pub(super) struct GssName(RawHandle);

impl GssName {
    /// A name without a realm gets the default realm.
    pub(super) fn principal(text: &str) -> Result<Self> {
        let (imported, mut name) = (Self::import(text, &PRINCIPAL_NAME)?, Self::default());
        require(
            COMPLETE,
            call!(gss_canonicalize_name(imported.0, &KERBEROS, &mut name.0)),
        )?;
        Ok(name)
    }

    pub(super) fn service(service: &str, host: &str) -> Result<Self> {
        Self::import(&format!("{service}@{host}"), &HOST_BASED_NAME)
    }

    fn import(text: &str, kind: &Oid) -> Result<Self> {
        let mut name = Self::default();
        require(
            COMPLETE,
            call!(gss_import_name(&input(text.as_bytes()), kind, &mut name.0)),
        )?;
        Ok(name)
    }

    pub(super) fn text(&self) -> Result<String> {
        let mut text = Output::default();
        require(COMPLETE, call!(gss_display_name(self.0, &mut text, None)))?;
        String::from_utf8(text.to_vec())
            .map_err(|error| format!("the principal is invalid: {error}").into())
    }
}

/// A `gss_cred_id_t` for Kerberos alone, so that no peer can negotiate another mechanism.
#[derive(Debug)]
pub(super) struct GssCredential(RawHandle);

impl GssCredential {
    /// Fails unless the keytab has a key for the name.
    pub(super) fn of_acceptor(name: &GssName, keytab: &str) -> Result<Self> {
        Self::acquire(name, 2, &[(c"keytab", format!("FILE:{keytab}"))])
    }

    /// How long its tickets remain valid.
    pub(super) fn lifetime(&self) -> Result<Duration> {
        let mut seconds = 0;
        let status = call!(gss_inquire_cred(self.0, None, &mut seconds, None, None));
        require(COMPLETE, status).map(|()| Duration::from_secs(seconds.into()))
    }

    /// `store` has the options of MIT's credential store extension.
    pub(super) fn of_initiator(name: &GssName, store: &[(&CStr, String)]) -> Result<Self> {
        Self::acquire(name, 1, store)
    }

    fn acquire(name: &GssName, usage: c_int, store: &[(&CStr, String)]) -> Result<Self> {
        let values = store.iter().map(|(_, value)| CString::new(&**value));
        let values: Vec<_> = values
            .collect::<Result<_, _>>()
            .map_err(|error| error.to_string())?;
        let pairs = store.iter().zip(&values);
        let pairs = Vec::from_iter(pairs.map(|((key, _), value)| [key.as_ptr(), value.as_ptr()]));
        let store = KeyValueSet(pairs.len().try_into().unwrap_or(0), pairs.as_ptr());
        let (mechanisms, mut credential) = (OidSet(1, &KERBEROS), Self(null_mut()));
        let status = call!(gss_acquire_cred_from(
            name.0,
            u32::MAX,
            &mechanisms,
            usage,
            &store,
            &mut credential.0,
            None,
            None
        ));
        require(COMPLETE, status).map(|()| credential)
    }
}

/// A `gss_ctx_id_t`, with what it was made from.
#[derive(Debug)]
pub(super) struct KerberosContext {
    handle: RawHandle,
    credential: GssCredential,
    pub(super) peer: GssName,
}

// SAFETY: the library lets any thread use a handle, as long as only one does so at a time.
unsafe impl Send for KerberosContext {}

impl KerberosContext {
    /// Returns the message for the server too. It may ask the KDC for tickets.
    pub(super) fn initiate(credential: GssCredential, peer: GssName) -> Result<(Self, Vec<u8>)> {
        let mut context = Self {
            handle: null_mut(),
            credential,
            peer,
        };
        let ticket = context.initiator_step(&[], CONTINUE_NEEDED)?;
        Ok((context, ticket))
    }

    fn initiator_step(&mut self, token: &[u8], expected: u32) -> Result<Vec<u8>> {
        let mut output = Output::default();
        let status = call!(gss_init_sec_context(
            self.credential.0,
            &mut self.handle,
            self.peer.0,
            &KERBEROS,
            CONTEXT_FLAGS,
            0,
            None,
            &input(token),
            None,
            &mut output,
            None,
            None
        ));
        require(expected, status).map(|()| output.to_vec())
    }

    /// Returns the proof for the client too.
    pub(super) fn accept(credential: GssCredential, ticket: &[u8]) -> Result<(Self, Vec<u8>)> {
        let mut context = Self {
            handle: null_mut(),
            credential,
            peer: GssName::default(),
        };
        let mut proof = Output::default();
        let status = call!(gss_accept_sec_context(
            &mut context.handle,
            context.credential.0,
            &input(ticket),
            None,
            &mut context.peer.0,
            None,
            &mut proof,
            None,
            None,
            None
        ));
        require(COMPLETE, status).map(|()| (context, proof.to_vec()))
    }
}

impl GssContext for KerberosContext {
    fn verify_server(&mut self, proof: &[u8]) -> Result<(), SaslError> {
        Ok(self.initiator_step(proof, COMPLETE).map(drop)?)
    }

    fn wrap(&mut self, message: &[u8]) -> Result<Vec<u8>, SaslError> {
        let mut token = Output::default();
        require(
            COMPLETE,
            call!(gss_wrap(
                self.handle,
                0,
                0,
                &input(message),
                None,
                &mut token
            )),
        )?;
        Ok(token.to_vec())
    }

    fn unwrap(&mut self, token: &[u8]) -> Result<Vec<u8>, SaslError> {
        // The library rearranges the token in place.
        let (mut copy, mut message) = (token.to_vec(), Output::default());
        let token = Input(copy.len(), copy.as_mut_ptr(), PhantomData);
        require(
            COMPLETE,
            call!(gss_unwrap(self.handle, &token, &mut message, None, None)),
        )?;
        Ok(message.to_vec())
    }
}

impl Drop for Output {
    fn drop(&mut self) {
        let _status = call!(gss_release_buffer(self));
    }
}

impl Drop for GssName {
    fn drop(&mut self) {
        let _status = call!(gss_release_name(&mut self.0));
    }
}

impl Drop for GssCredential {
    fn drop(&mut self) {
        let _status = call!(gss_release_cred(&mut self.0));
    }
}

impl Drop for KerberosContext {
    fn drop(&mut self) {
        let _status = call!(gss_delete_sec_context(&mut self.handle, None));
    }
}
