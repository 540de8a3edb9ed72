// ExistingEntry: what is at the target of a copied entry now, and what can be done to it. Threads: one at a time.
#pragma once

#include <string>

#include "files/file_attributes.hpp"
#include "files/part_file.hpp"

namespace p2p {

struct ExistingEntry {
  int folder = -1;  ///< not owned; -1 in a dry run when it is missing
  std::string name, shown;
  struct stat facts{};  ///< zeros when there is nothing

  [[nodiscard]] bool is(mode_t type) const { return (facts.st_mode & S_IFMT) == type; }
  [[nodiscard]] bool has_capabilities() const;
  [[nodiscard]] bool has_writable_folder() const;

  // These change nothing, and fail where the kernel would refuse the change.
  [[nodiscard]] Result<void> check_rename() const;
  [[nodiscard]] Result<void> check_overwrite() const;
  [[nodiscard]] Result<void> check_change(const WantedAttributes& wanted) const;
  /// For a new entry beside this one, which `inherits` its attributes or not.
  [[nodiscard]] Result<void> check_create(const WantedAttributes& wanted, bool inherits) const;

  /// NAME.~N~ with the first unused number.
  [[nodiscard]] Result<std::string> backup_name() const;
  [[nodiscard]] Result<void> back_up(const std::string& backup) const;
  /// Gives the file the contents of `part`, on disk.
  [[nodiscard]] Result<void> overwrite(const PartFile& part, bool is_sparse,
                                       const WantedAttributes& wanted) const;
};

}  // namespace p2p
