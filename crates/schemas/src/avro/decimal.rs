//! Converts Avro's logical type `decimal`, a big-endian integer in two's complement, to and from a JSON number.

use num_bigint::{BigInt, Sign};

use crate::{Error, Result, number};

/// The limit of the type `numeric` in Postgres. The time for a conversion grows with the square of the length.
const PRECISION_MAX: usize = 1000;
/// Enough for [`PRECISION_MAX`] digits.
const BYTES_MAX: usize = 512;

#[derive(Clone, Copy, Debug)]
pub(super) struct AvroDecimal {
    precision: usize,
    scale: usize,
    /// The size of the underlying `fixed`; `None` for `bytes`.
    pub(super) size_bytes: Option<usize>,
}

impl AvroDecimal {
    /// `None` if the attributes are invalid, in which case the specification says to use the underlying type.
    pub(super) fn new(precision: usize, scale: usize, size_bytes: Option<usize>) -> Option<Self> {
        let is_valid = (scale.max(1)..=PRECISION_MAX).contains(&precision)
            && size_bytes.is_none_or(|size| size <= BYTES_MAX);
        is_valid.then_some(Self {
            precision,
            scale,
            size_bytes,
        })
    }

    /// The JSON number, with as many digits after the point as the scale says.
    pub(super) fn decode(self, bytes: &[u8]) -> Result<String> {
        if bytes.len() > BYTES_MAX {
            return Err(Error::invalid(format_args!(
                "a decimal has more than {BYTES_MAX} bytes"
            )));
        }
        let unscaled = BigInt::from_signed_bytes_be(bytes);
        let (digits, width) = (unscaled.magnitude().to_string(), self.scale + 1);
        let mut text = format!("{digits:0>width$}");
        if self.scale > 0 {
            text.insert(text.len() - self.scale, '.');
        }
        if unscaled.sign() == Sign::Minus {
            text.insert(0, '-');
        }
        Ok(text)
    }

    /// The bytes of a JSON number. A number that would have to be rounded is refused.
    pub(super) fn encode(self, text: &str) -> Result<Vec<u8>> {
        let (precision, scale) = (self.precision, self.scale);
        let misfit = || {
            Error::invalid(format_args!(
                "the number does not fit a decimal with precision {precision} and scale {scale}"
            ))
        };
        let unscaled = number::unscaled(text, precision, scale).ok_or_else(misfit)?;
        let unscaled: BigInt = unscaled.parse().map_err(Error::invalid)?;
        let bytes = unscaled.to_signed_bytes_be();
        let size_bytes = self.size_bytes.unwrap_or(bytes.len());
        let padding_bytes = size_bytes.checked_sub(bytes.len()).ok_or_else(misfit)?;
        let sign_byte = if unscaled.sign() == Sign::Minus {
            0xff
        } else {
            0
        };
        Ok([vec![sign_byte; padding_bytes], bytes].concat())
    }
}
