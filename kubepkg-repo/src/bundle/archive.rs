//! The bundle's container: an uncompressed tar that is read and written in place, several entries at a time.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use bytes::Bytes;
use kubepkg_api::Digest;
use kubepkg_host::file::{Access, Staged};
use tar::{EntryType, Header};

use super::error::{BundleError, invalid};
use crate::file::{self, FileError};

pub(super) const CONTENTS: &str = "bundle.yaml";
pub(super) const SBOM: &str = "sbom.cdx.json";
pub(super) const OCI_MARKER: &str = "oci/oci-layout";
pub(super) const OCI_INDEX: &str = "oci/index.json";

const BLOCK: u64 = 512;
const END_MARKER: [u8; 1024] = [0; 1024];
const MAX_ENTRIES: usize = 100_000;

pub(super) fn blob_entry(digest: &Digest) -> String {
    format!("oci/blobs/sha256/{}", digest.hex())
}

pub(super) fn chart_entry(digest: &Digest) -> String {
    format!("charts/{}.tgz", digest.hex())
}

pub(super) fn repository_entry(repository: &str, file: &str) -> String {
    format!("repositories/{repository}/{file}")
}

/// Where the content of an entry is.
#[derive(Clone, Debug)]
pub(super) struct Section {
    pub(super) path: PathBuf,
    offset: u64,
    pub(super) size: u64,
}

impl Section {
    pub(super) fn end(&self) -> u64 {
        self.offset + self.size
    }

    /// Opens the file at the start of the section, with a cursor of its own.
    pub(super) fn open(&self, write: bool) -> io::Result<File> {
        let mut file = File::options().read(true).write(write).open(&self.path)?;
        file.seek(SeekFrom::Start(self.offset))?;
        Ok(file)
    }

    pub(super) fn matches(
        &self,
        digest: &Digest,
        advance: impl Fn(u64),
    ) -> Result<bool, FileError> {
        let failed = FileError::reading(&self.path);
        let mut reader = BufReader::with_capacity(
            256 << 10,
            self.open(false).map_err(&failed)?.take(self.size),
        );
        let mut hash = ring::digest::Context::new(&ring::digest::SHA256);
        while let chunk @ [_, ..] = reader.fill_buf().map_err(&failed)? {
            hash.update(chunk);
            let length = chunk.len();
            reader.consume(length);
            advance(length as u64);
        }
        Ok(hash
            .finish()
            .as_ref()
            .try_into()
            .is_ok_and(|hash| Digest::from_sha256(hash) == *digest))
    }
}

/// The entries of a tar file. Only the headers have been read.
#[derive(Debug)]
pub(super) struct Archive(BTreeMap<String, Section>);

impl Archive {
    pub(super) fn open(path: &Path) -> Result<Self, BundleError> {
        let file = File::open(path).map_err(FileError::reading(path))?;
        let length = file.metadata().map_err(FileError::reading(path))?.len();
        let malformed = |problem: &str| invalid(path.display(), problem);
        let unreadable = |_| malformed("truncated, corrupt or not an uncompressed tar file");
        let (mut entries, mut end) = (BTreeMap::new(), 0);
        let mut tar = tar::Archive::new(file);
        // Raw, because extension headers would otherwise be read into memory whatever size they claim.
        for (count, entry) in tar
            .entries_with_seek()
            .map_err(unreadable)?
            .raw(true)
            .enumerate()
        {
            let entry = entry.map_err(unreadable)?;
            let name = String::from_utf8_lossy(&entry.path_bytes())
                .trim_start_matches("./")
                .to_owned();
            let refuse = |problem: &str| Err(malformed(&format!("entry {name:?} {problem}")));
            let (offset, size) = (entry.raw_file_position(), entry.size());
            if count >= MAX_ENTRIES {
                return refuse(&format!("exceeds the limit of {MAX_ENTRIES} entries"));
            }
            if size > length.saturating_sub(offset) {
                return refuse(&format!(
                    "claims {size} bytes, more than the file has left; it is truncated or corrupt"
                ));
            }
            if name.starts_with('/') || name.split(['/', '\\']).any(|part| part == "..") {
                return refuse("escapes the bundle");
            }
            end = offset + size.next_multiple_of(BLOCK);
            match entry.header().entry_type() {
                EntryType::Directory | EntryType::XHeader => {}
                EntryType::Regular if entries.contains_key(&name) => {
                    return refuse("appears twice");
                }
                EntryType::Regular => drop(entries.insert(
                    name,
                    Section {
                        path: path.to_owned(),
                        offset,
                        size,
                    },
                )),
                _ => return refuse("is not a regular file"),
            }
        }
        if length < end + END_MARKER.len() as u64 {
            return Err(malformed("truncated: the end of the archive is missing"));
        }
        Ok(Self(entries))
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &String> {
        self.0.keys()
    }

    pub(super) fn section(&self, name: &str) -> Result<&Section, BundleError> {
        self.0
            .get(name)
            .ok_or_else(|| BundleError::Missing(name.to_owned()))
    }

    pub(super) fn read(&self, name: &str, limit: u64) -> Result<Bytes, BundleError> {
        let section = self.section(name)?;
        let size = usize::try_from(section.size)
            .ok()
            .filter(|_| section.size <= limit);
        let mut bytes = vec![
            0;
            size.ok_or_else(|| invalid(
                name,
                format!("larger than the limit of {limit} bytes")
            ))?
        ];
        section
            .open(false)
            .and_then(|mut file| file.read_exact(&mut bytes))
            .map_err(FileError::reading(&section.path))?;
        Ok(bytes.into())
    }

    pub(super) fn read_verified(
        &self,
        name: &str,
        limit: u64,
        digest: &Digest,
    ) -> Result<Bytes, BundleError> {
        let bytes = self.read(name, limit)?;
        (Digest::of(&bytes) == *digest)
            .then_some(bytes)
            .ok_or_else(|| BundleError::Altered(name.to_owned()))
    }
}

/// A tar file under construction. It appears at its path only when it is finished.
pub(super) struct ArchiveWriter<'a> {
    pub(super) path: &'a Path,
    file: Staged,
    end: u64,
}

impl<'a> ArchiveWriter<'a> {
    pub(super) fn create(path: &'a Path) -> Result<Self, FileError> {
        Ok(Self {
            path,
            file: file::stage(path, &[], Access::Public)?,
            end: 0,
        })
    }

    /// Writes a header and leaves room for the content.
    pub(super) fn reserve(&mut self, name: &str, size: u64) -> Result<Section, FileError> {
        let mut header = Header::new_gnu();
        header
            .set_path(name)
            .map_err(FileError::writing(self.path))?;
        header.set_entry_type(EntryType::Regular);
        header.set_mode(0o644);
        header.set_uid(0);
        header.set_gid(0);
        header.set_size(size);
        header.set_cksum();
        self.write_at(self.end, header.as_bytes())?;
        let offset = self.end + BLOCK;
        self.end = offset + size.next_multiple_of(BLOCK);
        Ok(Section {
            path: self.file.path().to_owned(),
            offset,
            size,
        })
    }

    pub(super) fn add(&mut self, name: &str, bytes: &[u8]) -> Result<(), FileError> {
        let section = self.reserve(name, bytes.len() as u64)?;
        self.write_at(section.offset, bytes)
    }

    pub(super) fn finish(self) -> Result<(), FileError> {
        self.write_at(self.end, &END_MARKER)?;
        self.file
            .as_file()
            .sync_all()
            .map_err(FileError::writing(self.path))?;
        file::commit(self.file, self.path)
    }

    fn write_at(&self, offset: u64, bytes: &[u8]) -> Result<(), FileError> {
        let mut file = self.file.as_file();
        file.seek(SeekFrom::Start(offset))
            .and_then(|_| file.write_all(bytes))
            .map_err(FileError::writing(self.path))
    }
}
