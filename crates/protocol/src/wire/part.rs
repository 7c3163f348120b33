//! Values inside messages: structs, primitive values, and arrays of them.

use types::Uuid;

use super::{DecodeError, EncodeError, Reader, Writer};
use crate::Str;

/// A value inside a message. Its encoding depends on the message's version, and on whether that version is flexible,
/// which the reader or writer knows from the start of the message.
pub trait Part: Sized {
    /// Reads the value.
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError>;

    /// Writes the value.
    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError>;

    /// Upper limit for its size in bytes, without record sets.
    fn encoded_len(&self) -> usize;
}

/// A struct that has flexible versions but no known tagged fields. Its [`Part`] implementation adds the tag section.
pub(crate) trait UntaggedPart: Sized {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError>;

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError>;

    fn fields_len(&self) -> usize;
}

impl<T: UntaggedPart> Part for T {
    #[inline]
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let part = Self::decode_fields(r, version)?;
        r.skip_tags()?;
        Ok(part)
    }

    #[inline]
    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        self.encode_fields(w, version)?;
        w.no_tags();
        Ok(())
    }

    #[inline]
    fn encoded_len(&self) -> usize {
        self.fields_len() + 1
    }
}

/// Upper limit for the size of an array in bytes.
pub fn array_len<T: Part>(items: &[T]) -> usize {
    5 + items.iter().map(Part::encoded_len).sum::<usize>()
}

/// Upper limit for the size of a string or byte string in bytes.
#[must_use]
pub fn bytes_len(bytes: &[u8]) -> usize {
    5 + bytes.len()
}

/// Arrays, and structs that may be null.
impl Reader {
    /// An array.
    pub fn array<T: Part>(&mut self, version: i16) -> Result<Vec<T>, DecodeError> {
        let items = self.nullable_array(version)?;
        items.ok_or_else(|| self.unexpected_null())
    }

    /// An array or null.
    pub fn nullable_array<T: Part>(&mut self, version: i16) -> Result<Option<Vec<T>>, DecodeError> {
        let Some(count) = self.long_length()? else {
            return Ok(None);
        };
        self.pay_for_array(count, size_of::<T>())?;
        let mut items = Vec::with_capacity(count);
        for _ in 0..count {
            items.push(T::decode(self, version)?);
        }
        Ok(Some(items))
    }

    /// A struct or null, which the first byte distinguishes.
    pub fn nullable_part<T: Part>(&mut self, version: i16) -> Result<Option<T>, DecodeError> {
        match self.i8()? {
            ..0 => Ok(None),
            0.. => Ok(Some(T::decode(self, version)?)),
        }
    }

    /// A struct in a tagged field. Here the first byte is 0 for null, unlike elsewhere.
    pub fn nullable_tagged_part<T: Part>(
        &mut self,
        version: i16,
    ) -> Result<Option<T>, DecodeError> {
        match self.uvarint()? {
            0 => Ok(None),
            1.. => Ok(Some(T::decode(self, version)?)),
        }
    }
}

/// Fields that only some versions have, arrays, and structs that may be null.
impl Writer {
    /// Writes an ignorable field if `present`.
    #[inline]
    pub(crate) fn field<T: Part>(
        &mut self,
        present: bool,
        value: &T,
        version: i16,
    ) -> Result<(), EncodeError> {
        if present {
            value.encode(self, version)?;
        }
        Ok(())
    }

    /// Writes a field if `present`; otherwise fails unless it has the type's default.
    #[inline]
    pub(crate) fn strict_field<T: Part + Default + PartialEq>(
        &mut self,
        present: bool,
        value: &T,
        field: &'static str,
        version: i16,
    ) -> Result<(), EncodeError> {
        if present {
            value.encode(self, version)
        } else {
            self.absent(*value == T::default(), field, version)
        }
    }

    /// An array.
    pub fn array<T: Part>(&mut self, items: &[T], version: i16) -> Result<(), EncodeError> {
        let items = self.writable(items);
        self.long_length(Some(items.len()))?;
        for item in items {
            item.encode(self, version)?;
        }
        Ok(())
    }

    /// An array or null.
    pub fn nullable_array<T: Part>(
        &mut self,
        items: Option<&[T]>,
        version: i16,
    ) -> Result<(), EncodeError> {
        match items {
            Some(items) => self.array(items, version),
            None => self.long_length(None),
        }
    }

    /// A struct or null, which the first byte distinguishes.
    pub fn nullable_part<T: Part>(
        &mut self,
        value: Option<&T>,
        version: i16,
    ) -> Result<(), EncodeError> {
        match value {
            Some(value) => {
                self.i8(1);
                value.encode(self, version)
            }
            None => {
                self.i8(-1);
                Ok(())
            }
        }
    }

    /// A struct in a tagged field. Here the first byte is 0 for null, unlike elsewhere.
    pub fn nullable_tagged_part<T: Part>(
        &mut self,
        value: Option<&T>,
        version: i16,
    ) -> Result<(), EncodeError> {
        self.i8(i8::from(value.is_some()));
        value.map_or(Ok(()), |value| value.encode(self, version))
    }
}

macro_rules! primitive_part {
    ($($kind:ident)*) => {$(
        impl Part for $kind {
            fn decode(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
                r.$kind()
            }

            #[inline]
            fn encode(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
                w.$kind(*self);
                Ok(())
            }

            fn encoded_len(&self) -> usize {
                size_of::<Self>()
            }
        }
    )*};
}

primitive_part!(bool i8 i16 i32 i64);

impl Part for Uuid {
    fn decode(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        r.uuid()
    }

    #[inline]
    fn encode(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.uuid(*self);
        Ok(())
    }

    fn encoded_len(&self) -> usize {
        size_of::<Self>()
    }
}

impl Part for Str {
    fn decode(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        r.string()
    }

    #[inline]
    fn encode(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.string(self)
    }

    fn encoded_len(&self) -> usize {
        bytes_len(self.as_bytes())
    }
}

impl Part for Option<Str> {
    fn decode(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        r.nullable_string()
    }

    #[inline]
    fn encode(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.nullable_string(self.as_ref())
    }

    fn encoded_len(&self) -> usize {
        bytes_len(self.as_deref().unwrap_or_default().as_bytes())
    }
}

impl<T: Part> Part for Vec<T> {
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.array(version)
    }

    #[inline]
    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.array(self, version)
    }

    fn encoded_len(&self) -> usize {
        array_len(self)
    }
}
