//! Converts the text of a JSON number to the integer or floating-point type of a field, without a detour through `f64`.

use std::fmt::{Display, LowerExp};
use std::str::FromStr;

use crate::{Error, Result};

/// A decimal number as its significant digits and a power of ten, so that equal numbers are equal values.
#[derive(Debug, PartialEq, Eq)]
struct DecimalDigits {
    is_negative: bool,
    /// Without leading and trailing zeros. Empty for zero.
    digits: String,
    exponent: i64,
}

impl DecimalDigits {
    fn parse(text: &str) -> Option<Self> {
        let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
        let unsigned = mantissa.strip_prefix(['-', '+']).unwrap_or(mantissa);
        let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, ""));
        let all = [whole, fraction].concat();
        if all.is_empty() || !all.bytes().all(|byte| byte.is_ascii_digit()) {
            return None;
        }
        let significant = all.trim_end_matches('0');
        let shift = significant.len().cast_signed() - whole.len().cast_signed();
        let exponent = i64::from(exponent.parse::<i32>().ok()?) - i64::try_from(shift).ok()?;
        let digits = significant.trim_start_matches('0').to_owned();
        Some(Self {
            is_negative: text.starts_with('-'),
            exponent: if digits.is_empty() { 0 } else { exponent },
            digits,
        })
    }

    fn to_integer(&self) -> Option<i128> {
        if self.digits.is_empty() {
            return Some(0);
        }
        let scale = 10_i128.checked_pow(self.exponent.try_into().ok()?)?;
        let size = self.digits.parse::<i128>().ok()?.checked_mul(scale)?;
        Some(if self.is_negative { -size } else { size })
    }
}

/// Converts a number without a fractional part, such as `12`, `12.0` or `1.2e1`.
pub(crate) fn integer<T: TryFrom<i128>>(text: &str) -> Result<T> {
    let plain = text.parse().ok();
    let number = plain.or_else(|| DecimalDigits::parse(text)?.to_integer());
    let fitting = number.and_then(|number| T::try_from(number).ok());
    fitting.ok_or_else(|| Error::invalid("it is not an integer in the range of its type"))
}

/// The number times 10 to the power of `scale`, as text. `None` unless that is an integer of at most `precision` digits.
pub(crate) fn unscaled(text: &str, precision: usize, scale: usize) -> Option<String> {
    let number = DecimalDigits::parse(text)?;
    if number.digits.is_empty() {
        return Some("0".to_owned());
    }
    let zero_count = scale.checked_add_signed(number.exponent.try_into().ok()?)?;
    let sign = if number.is_negative { "-" } else { "" };
    let fits = number.digits.len() + zero_count <= precision;
    fits.then(|| format!("{sign}{}{}", number.digits, "0".repeat(zero_count)))
}

/// `f32` or `f64`.
pub(crate) trait FloatingPoint: Copy + FromStr + Display + LowerExp + Into<f64> {}

impl FloatingPoint for f32 {}
impl FloatingPoint for f64 {}

/// Whether a JSON string stands for a floating-point value that JSON has no number for.
pub(crate) fn is_non_finite(text: &str) -> bool {
    matches!(text, "NaN" | "Infinity" | "-Infinity")
}

/// Converts a number to the nearest value of the type. Refuses one that would become infinite or zero.
pub(crate) fn nearest<T: FloatingPoint>(text: &str) -> Result<T> {
    let not_a_number = |_other| Error::invalid("it is not a number");
    let number: T = text.parse().map_err(not_a_number)?;
    let wide: f64 = number.into();
    let is_zero = || DecimalDigits::parse(text).is_some_and(|given| given.digits.is_empty());
    if is_non_finite(text) || (wide.is_finite() && (wide != 0.0 || is_zero())) {
        Ok(number)
    } else {
        Err(Error::invalid("the number is out of the range of its type"))
    }
}

/// Like [`nearest`], but also refuses to round a number that is written as an integer. Most decimal fractions have no exact
/// binary value, so they must be rounded; an integer is often an identifier, which must not be.
pub(crate) fn floating<T: FloatingPoint>(text: &str) -> Result<T> {
    let number = nearest(text)?;
    let is_integer = !text.contains(['.', 'e', 'E']) && !is_non_finite(text);
    // Both types hold every integer of seven digits.
    if is_integer && text.len() > 7 && !is_exact(number, text) {
        return Err(Error::invalid(format_args!(
            "the integer does not fit its type, and would be rounded to {number:e}"
        )));
    }
    Ok(number)
}

/// Whether the text is the shortest text of the value, or its exact integer value, in any notation.
pub(crate) fn is_exact<T: FloatingPoint>(number: T, text: &str) -> bool {
    let given = DecimalDigits::parse(text);
    given.is_some()
        && (given == DecimalDigits::parse(&format!("{number:e}"))
            || (number.into().fract() == 0.0
                && given == DecimalDigits::parse(&format!("{number:.0}"))))
}
