//! Writes the tables of `src/shape.rs`: every message with its fields, and every enumeration with its values.

use std::fmt::Write;

use prost_types::{
    DescriptorProto, EnumDescriptorProto, FieldDescriptorProto, FileDescriptorProto,
    field_descriptor_proto::{Label, Type},
};

/// Messages and enumerations by their full names, which begin with a point.
pub(crate) struct Shapes {
    messages: Vec<(String, DescriptorProto)>,
    enumerations: Vec<(String, EnumDescriptorProto)>,
}

impl Shapes {
    pub(crate) fn from_files(files: &[FileDescriptorProto]) -> Self {
        let mut shapes = Self { messages: Vec::new(), enumerations: Vec::new() };
        for file in files {
            let scope = format!(".{}", file.package());
            file.message_type.iter().for_each(|message| shapes.add_message_recursively(&scope, message));
            shapes
                .enumerations
                .extend(file.enum_type.iter().map(|all| (format!("{scope}.{}", all.name()), all.clone())));
        }
        shapes
    }

    fn add_message_recursively(&mut self, scope: &str, message: &DescriptorProto) {
        let name = format!("{scope}.{}", message.name());
        assert!(message.enum_type.is_empty(), "{name}: declare an enumeration outside its message");
        message.nested_type.iter().for_each(|entry| self.add_message_recursively(&name, entry));
        self.messages.push((name, message.clone()));
    }

    /// The expression for a message's entry in the table.
    pub(crate) fn message_entry_expression(&self, name: &str) -> String {
        format!("&crate::shape::MESSAGES[{}]", index_by_name(&self.messages, name))
    }

    fn enum_entry_expression(&self, name: &str) -> String {
        format!("&crate::shape::ENUMERATIONS[{}]", index_by_name(&self.enumerations, name))
    }

    pub(crate) fn generate_static_tables(&self) -> String {
        let mut code = format!("pub(crate) static MESSAGES: [Shape; {}] = [\n", self.messages.len());
        for (name, message) in &self.messages {
            let fields: String = message.field.iter().map(|field| self.generate_field_entry(field)).collect();
            writeln!(code, "Shape {{ name: {:?}, fields: &[{fields}] }},", &name[1..]).expect("a string grows");
        }
        writeln!(code, "];\npub(crate) static ENUMERATIONS: [Enumeration; {}] = [", self.enumerations.len())
            .expect("a string grows");
        for (name, all) in &self.enumerations {
            let shared = all.value[0].name().trim_end_matches("UNSPECIFIED");
            let word = |name: &str| name.trim_start_matches(shared).to_lowercase().replace('_', "-");
            let named = all.value[1..].iter().map(|value| (value.number(), word(value.name())));
            let values: Vec<_> = [(0, String::new())].into_iter().chain(named).collect();
            writeln!(code, "Enumeration {{ name: {:?}, values: &{values:?} }},", &name[1..]).expect("a string grows");
        }
        code + "];\n"
    }

    fn generate_field_entry(&self, field: &FieldDescriptorProto) -> String {
        let holds = match field.r#type() {
            Type::Message => format!("Holds::Message({})", self.message_entry_expression(field.type_name())),
            Type::Enum => {
                assert!(field.label() != Label::Repeated, "{}: nothing reads packed enumerations", field.name());
                format!("Holds::Enumeration({})", self.enum_entry_expression(field.type_name()))
            }
            _ => "Holds::Plain".to_owned(),
        };
        format!("Field {{ number: {}, name: {:?}, holds: {holds} }},", field.number(), field.name())
    }

    /// Implements `WireEnum`, and gives each field of an enumeration a method `…_word`.
    pub(crate) fn generate_wire_enum_impls(&self) -> String {
        let path = |name: &str| name[1..].replace('.', "::");
        let mut code = String::new();
        for (name, _) in &self.enumerations {
            let word = format!(
                "fn word(self) -> &'static str {{ ({}).value_name_or_unknown(self as i32) }}",
                self.enum_entry_expression(name)
            );
            writeln!(code, "impl crate::WireEnum for {} {{ {word} }}", path(name)).expect("a string grows");
        }
        for (name, message) in &self.messages {
            for field in message.field.iter().filter(|field| field.r#type() == Type::Enum) {
                let (field, all) = (field.name(), self.enum_entry_expression(field.type_name()));
                let word = format!(
                    "pub fn {field}_word(&self) -> &'static str {{ ({all}).value_name_or_unknown(self.{field}) }}"
                );
                writeln!(code, "impl {} {{ {word} }}", path(name)).expect("a string grows");
            }
        }
        code
    }
}

fn index_by_name<T>(all: &[(String, T)], name: &str) -> usize {
    all.iter().position(|(known, _)| known == name).unwrap_or_else(|| panic!("{name} is not described"))
}
