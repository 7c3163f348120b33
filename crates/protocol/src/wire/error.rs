//! Why bytes cannot be decoded, or a value cannot be encoded.

/// The bytes do not follow the protocol.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    /// The input ends within a value.
    #[error("expected {wanted} bytes at byte {position}, but only {remaining} remain")]
    UnexpectedEnd {
        /// Position at which the value starts.
        position: usize,
        /// Bytes that the value needs.
        wanted: usize,
        /// Bytes that are left.
        remaining: usize,
    },
    /// A length or count below −1.
    #[error("invalid length {length} before byte {position}")]
    NegativeLength {
        /// Position after the length.
        position: usize,
        /// The length.
        length: i32,
    },
    /// A field is null, which this version does not allow.
    #[error("null before byte {position} where none is allowed")]
    UnexpectedNull {
        /// Position after the null.
        position: usize,
    },
    /// An array announces more elements than there are bytes.
    #[error("array of {count} elements at byte {position} with {remaining} bytes left")]
    TooManyElements {
        /// Position of the first element.
        position: usize,
        /// The announced number of elements.
        count: usize,
        /// Bytes that are left.
        remaining: usize,
    },
    /// All announced elements together need more memory than is allowed for this input.
    #[error("array at byte {position} takes {wanted} bytes of memory, {allowed} allowed")]
    TooMuchMemory {
        /// Position of the first element.
        position: usize,
        /// Memory that the array needs, in bytes.
        wanted: usize,
        /// Memory that is still allowed, in bytes.
        allowed: usize,
    },
    /// A variable-length integer does not end, or exceeds 32 bits.
    #[error("variable-length integer before byte {position} exceeds 32 bits")]
    VarintTooLong {
        /// Position at which reading stopped.
        position: usize,
    },
    /// A string is longer than 32,767 bytes.
    #[error("string of {length} bytes at byte {position} exceeds 32767")]
    StringTooLong {
        /// Position of the string.
        position: usize,
        /// The announced length.
        length: usize,
    },
    /// A string is not UTF-8.
    #[error("string before byte {position} is not utf-8")]
    InvalidUtf8 {
        /// Position after the string.
        position: usize,
    },
    /// A tagged field's value is shorter or longer than its announced size.
    #[error("tagged field {tag} ends at byte {position}, not at its announced end")]
    TagSize {
        /// The tag.
        tag: u32,
        /// Position after the value.
        position: usize,
    },
    /// The message has no such version.
    #[error("{message} has no version {version}")]
    UnsupportedVersion {
        /// Name of the message in the schema.
        message: &'static str,
        /// The requested version.
        version: i16,
    },
}

/// The value cannot be encoded in this version.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum EncodeError {
    /// A field has a value, but the version does not have the field, and the schema does not call it ignorable.
    #[error("{field} is set but version {version} has no such field")]
    FieldNotInVersion {
        /// Name of the field in the schema.
        field: &'static str,
        /// The requested version.
        version: i16,
    },
    /// A field is null, which the version does not allow.
    #[error("{field} is null, which version {version} does not allow")]
    NullNotAllowed {
        /// Name of the field in the schema.
        field: &'static str,
        /// The requested version.
        version: i16,
    },
    /// A string is longer than 32,767 bytes.
    #[error("string of {length} bytes exceeds 32767")]
    StringTooLong {
        /// Its length in bytes.
        length: usize,
    },
    /// An array, a byte string or the whole message is longer than 2³¹ − 1.
    #[error("length {length} exceeds 2147483647")]
    TooLong {
        /// The length or count.
        length: usize,
    },
    /// The message has no such version.
    #[error("{message} has no version {version}")]
    UnsupportedVersion {
        /// Name of the message in the schema.
        message: &'static str,
        /// The requested version.
        version: i16,
    },
}
