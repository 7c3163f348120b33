//! Avro's rules of schema resolution: whether a reader resolves every record of a writer.

use std::collections::HashMap;

use super::model::{
    AvroField, AvroName, AvroPrimitive, AvroSchema, AvroSymbols, AvroType, AvroTypeId, split_name,
};
use crate::Result;
use crate::findings::CompatibilityFindings;

pub(crate) fn compare(
    reader: &AvroSchema,
    writer: &AvroSchema,
    findings: &mut CompatibilityFindings<'_>,
) -> Result<()> {
    let mut comparison = Comparison {
        reader,
        writer,
        findings,
    };
    comparison.types(reader.root, writer.root)
}

struct Comparison<'a, 'b> {
    reader: &'a AvroSchema,
    writer: &'a AvroSchema,
    findings: &'a mut CompatibilityFindings<'b>,
}

impl Comparison<'_, '_> {
    fn types(&mut self, read: AvroTypeId, written: AvroTypeId) -> Result<()> {
        let (reader, writer) = (self.reader, self.writer);
        // All fields of a primitive type share it, and each gets its own finding.
        if let (AvroType::Primitive(to), AvroType::Primitive(from)) =
            (&reader.types[read], &writer.types[written])
        {
            if !promotes(*from, *to) {
                self.mismatch("TYPE_MISMATCH", read, written);
            }
            return self.findings.budget.spend(1);
        }
        if !self.findings.begin((read, written))? {
            return Ok(());
        }
        match (&reader.types[read], &writer.types[written]) {
            (_, AvroType::Union(branches)) => {
                for branch in branches {
                    self.types(read, *branch)?;
                }
            }
            (AvroType::Union(branches), _) => self.any_of(branches, written)?,
            (AvroType::Record(new, _), AvroType::Record(old, _))
            | (AvroType::Enum(new, _), AvroType::Enum(old, _))
            | (AvroType::Fixed(new, _), AvroType::Fixed(old, _))
                if !answers_to(new, old) =>
            {
                self.mismatch("NAME_MISMATCH", read, written);
            }
            (AvroType::Record(_, read), AvroType::Record(_, written)) => {
                self.fields(read, written)?;
            }
            (AvroType::Enum(_, read), AvroType::Enum(_, written)) => self.symbols(read, written)?,
            (AvroType::Fixed(_, read), AvroType::Fixed(_, written)) if read != written => {
                let description = format_args!("{written} bytes cannot be read as {read}");
                self.findings.add("FIXED_SIZE_MISMATCH", description);
            }
            (AvroType::Fixed(..), AvroType::Fixed(..)) => {}
            (AvroType::Array(read), AvroType::Array(written))
            | (AvroType::Map(read), AvroType::Map(written)) => {
                self.types(*read, *written)?;
            }
            _ => self.mismatch("TYPE_MISMATCH", read, written),
        }
        self.findings.end();
        Ok(())
    }

    fn any_of(&mut self, branches: &[AvroTypeId], written: AvroTypeId) -> Result<()> {
        let name = self.writer.name_of(written);
        // The branch of the same name decides, as it does when records are read. Its findings say the most.
        self.findings.budget.spend(branches.len() / 4)?;
        if let Some(same) = branches.iter().find(|it| self.reader.name_of(**it) == name) {
            return self.types(*same, written);
        }
        for branch in branches {
            let mark = self.findings.mark();
            self.types(*branch, written)?;
            if self.findings.has_passed(mark) {
                return Ok(());
            }
        }
        let description = format_args!("no branch of the reader's union reads {name}");
        self.findings.add("MISSING_UNION_BRANCH", description);
        Ok(())
    }

    fn fields(&mut self, read: &[AvroField], written: &[AvroField]) -> Result<()> {
        self.findings.budget.spend(read.len() + written.len())?;
        let written: HashMap<_, _> = written.iter().map(|it| (&it.name, it.of)).collect();
        for field in read {
            self.findings.enter(&field.name);
            let mut names = [&field.name].into_iter().chain(&field.aliases);
            match names.find_map(|name| written.get(name)) {
                Some(written) => self.types(field.of, *written)?,
                None if field.default.is_some() => {}
                None => self.findings.add(
                    "READER_FIELD_MISSING_DEFAULT_VALUE",
                    "the writer lacks this field, and the reader has no default for it",
                ),
            }
            self.findings.leave();
        }
        Ok(())
    }

    fn symbols(&mut self, read: &AvroSymbols, written: &AvroSymbols) -> Result<()> {
        self.findings.budget.spend(written.names.len())?;
        let names = written.names.iter().map(String::as_str);
        let missing: Vec<_> = names.filter(|it| !read.indexes.contains_key(*it)).collect();
        if !missing.is_empty() && !read.has_default {
            let missing = missing.join(", ");
            let description = format_args!("the reader's enum has no default and lacks {missing}");
            self.findings.add("MISSING_ENUM_SYMBOLS", description);
        }
        Ok(())
    }

    fn mismatch(&mut self, kind: &'static str, read: AvroTypeId, written: AvroTypeId) {
        let (read, written) = (self.reader.name_of(read), self.writer.name_of(written));
        let description = format_args!("{written} cannot be read as {read}");
        self.findings.add(kind, description);
    }
}

/// Namespaces do not count, except in aliases.
fn answers_to(reader: &AvroName, writer: &AvroName) -> bool {
    split_name(&reader.name).1 == split_name(&writer.name).1
        || reader.aliases.contains(&writer.name)
}

fn promotes(from: AvroPrimitive, to: AvroPrimitive) -> bool {
    use AvroPrimitive::{Bytes, Double, Float, Int, Long, String};
    from == to
        || matches!(
            (from, to),
            (Int, Long | Float | Double)
                | (Long, Float | Double)
                | (Float, Double)
                | (String, Bytes)
                | (Bytes, String)
        )
}
