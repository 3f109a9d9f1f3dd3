//! What a token says about itself. `cryptoki` refuses a token whose clock it cannot parse, such as openCryptoki's. We need no
//! token's clock, so this one call goes to the module directly.

use std::path::Path;

use cryptoki::context::Function;
use cryptoki::error::{Error, Rv};
use cryptoki::slot::Slot;
use cryptoki_sys::{CK_FLAGS, CK_TOKEN_INFO};

/// A second handle of a module. The loader gives both handles the same instance.
pub(super) struct Reader(cryptoki_sys::Pkcs11);

pub(super) struct Info {
    /// Label, serial number, model and manufacturer.
    pub(super) names: [String; 4],
    flags: CK_FLAGS,
}

impl Reader {
    pub(super) fn load(module: &Path) -> Result<Self, Error> {
        // SAFETY: the operator has named this file as a PKCS#11 module, so its functions have the standard's types.
        unsafe { cryptoki_sys::Pkcs11::new(module) }.map(Self).map_err(Error::LibraryLoading)
    }

    pub(super) fn read_token_info(&self, slot: Slot) -> Result<Info, Error> {
        let list_functions =
            self.0.C_GetFunctionList.as_ref().map_err(|_| Error::MissingSymbol("C_GetFunctionList"))?;
        let mut functions = std::ptr::null_mut();
        let mut info = CK_TOKEN_INFO::default();
        // SAFETY: each call fills a value of ours that has the standard's type. The list lives as long as the module, which
        // `self` keeps loaded.
        unsafe {
            Rv::from(list_functions(&raw mut functions)).into_result(Function::GetFunctionList)?;
            let read = functions.as_ref().and_then(|list| list.C_GetTokenInfo).ok_or(Error::NullFunctionPointer)?;
            Rv::from(read(slot.into(), &raw mut info)).into_result(Function::GetTokenInfo)?;
        }
        // The standard pads with spaces, and some tokens pad with zeros.
        let name = |field: &[u8]| String::from_utf8_lossy(field).trim_end_matches([' ', '\0']).to_owned();
        let names = [name(&info.label), name(&info.serialNumber), name(&info.model), name(&info.manufacturerID)];
        Ok(Info { names, flags: info.flags })
    }
}

impl Info {
    pub(super) const fn has_flag(&self, flag: CK_FLAGS) -> bool {
        self.flags & flag != 0
    }
}
