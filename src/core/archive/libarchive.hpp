// libarchive, loaded on first use. It brings nine more libraries, among them libxml2 and ICU, which would slow down the start
// of every command. Once load_libarchive has succeeded, call `archive_read_new` as `libarchive.read_new`.
//
// Threads: any.
#pragma once

#include <archive.h>
#include <archive_entry.h>

#include "base/result.hpp"

// clang-format off
#define P2P_LIBARCHIVE_FUNCTIONS(X) \
  X(entry_filetype) X(entry_free) X(entry_gname) X(entry_hardlink) X(entry_mode) X(entry_mtime) X(entry_new) \
  X(entry_pathname) X(entry_perm) X(entry_set_filetype) X(entry_set_gid) X(entry_set_hardlink) X(entry_set_mtime) \
  X(entry_set_pathname) X(entry_set_perm) X(entry_set_size) X(entry_set_symlink) X(entry_set_uid) \
  X(entry_set_gname) X(entry_set_uname) X(entry_size) X(entry_symlink) X(error_string) \
  X(read_data_block) X(read_free) X(read_header_position) X(read_new) X(read_next_header) X(read_open) \
  X(read_support_format_tar) X(write_add_filter_gzip) X(write_close) X(write_data) \
  X(write_finish_entry) X(write_free) X(write_header) X(write_new) X(write_open) X(write_set_bytes_in_last_block) \
  X(write_set_bytes_per_block) X(write_set_format_gnutar)
// clang-format on

namespace p2p {

struct Libarchive {
#define P2P_DECLARE(name) decltype(&::archive_##name) name = nullptr;  // NOLINT(bugprone-macro-parentheses)
  P2P_LIBARCHIVE_FUNCTIONS(P2P_DECLARE)
#undef P2P_DECLARE
  decltype(&::archive_errno) error_number = nullptr;  ///< `errno` is a macro
};
inline constinit Libarchive libarchive;

/// After a failure, the next call tries again.
[[nodiscard]] Result<void> load_libarchive();

}  // namespace p2p
