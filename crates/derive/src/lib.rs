//! `#[derive(ToMessage)]`, which `strongroom_types` exports and documents.

use proc_macro2::TokenStream;
use quote::{format_ident, quote};
use syn::{Attribute, Data, DeriveInput, Error, Fields, parse_macro_input};

/// Implements `ToMessage` and `Display` from the attribute `#[message(…)]` of a struct or of each variant.
#[proc_macro_derive(ToMessage, attributes(message))]
pub fn to_message(input: proc_macro::TokenStream) -> proc_macro::TokenStream {
    expand_derive(&parse_macro_input!(input)).unwrap_or_else(Error::into_compile_error).into()
}

fn expand_derive(input: &DeriveInput) -> syn::Result<TokenStream> {
    let cases = match &input.data {
        Data::Struct(data) => vec![build_match_arms(&quote!(Self), &input.attrs, &data.fields)?],
        Data::Enum(data) => {
            let variants = data.variants.iter().map(|variant| (&variant.ident, variant));
            variants
                .map(|(name, it)| build_match_arms(&quote!(Self::#name), &it.attrs, &it.fields))
                .collect::<Result<_, _>>()?
        }
        Data::Union(_) => return Err(Error::new_spanned(input, "a union has no message")),
    };
    let (messages, with_causes): (Vec<_>, Vec<_>) = cases.into_iter().unzip();
    let name = &input.ident;
    Ok(quote! {
        #[allow(unused_variables)]
        impl ::strongroom_types::ToMessage for #name {
            fn to_message(&self) -> ::strongroom_types::Message {
                match self { #(#messages,)* }
            }

            fn with_causes(&self) -> ::strongroom_types::Message {
                match self { #(#with_causes,)* }
            }
        }

        impl ::std::fmt::Display for #name {
            fn fmt(&self, f: &mut ::std::fmt::Formatter<'_>) -> ::std::fmt::Result {
                f.write_str(&::strongroom_types::ToMessage::to_message(self).render_english())
            }
        }
    })
}

/// The arms of `to_message` and `with_causes` for a struct or a variant. Unnamed fields are called `_0`, `_1` and so on.
fn build_match_arms(
    path: &TokenStream,
    attributes: &[Attribute],
    fields: &Fields,
) -> syn::Result<(TokenStream, TokenStream)> {
    let named = |(index, field): (usize, &syn::Field)| field.ident.clone().unwrap_or_else(|| format_ident!("_{index}"));
    let names: Vec<_> = fields.iter().enumerate().map(named).collect();
    let pattern = match fields {
        Fields::Named(_) => quote!(#path { #(#names),* }),
        Fields::Unnamed(_) => quote!(#path(#(#names),*)),
        Fields::Unit => quote!(#path),
    };
    let Some(message) = find_attribute(attributes, "message") else {
        // thiserror's `#[error(transparent)]`.
        let (Some(_), [inner]) = (find_attribute(attributes, "error"), names.as_slice()) else {
            return Err(Error::new_spanned(path, "add #[message(\"id\", arguments)] or #[error(transparent)]"));
        };
        return Ok((
            quote!(#pattern => ::strongroom_types::argument!(#inner)),
            quote!(#pattern => ::strongroom_types::with_causes!(#inner)),
        ));
    };
    let arguments = &message.meta.require_list()?.tokens;
    let is_source = |(field, name): &(&syn::Field, &syn::Ident)| {
        *name == "source"
            || find_attribute(&field.attrs, "source").or_else(|| find_attribute(&field.attrs, "from")).is_some()
    };
    let cause = fields.iter().zip(&names).find(is_source);
    let cause = cause.map(|(_, name)| quote!(.with_cause(::strongroom_types::with_causes!(#name))));
    Ok((quote!(#pattern => ::strongroom_types::msg!(#arguments)), quote!(#pattern => self.to_message() #cause)))
}

fn find_attribute<'a>(attributes: &'a [Attribute], name: &str) -> Option<&'a Attribute> {
    attributes.iter().find(|attribute| attribute.path().is_ident(name))
}
