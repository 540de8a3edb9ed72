// An archive for `restore`: whatever read_contents accepts stays inside the state directory, and has links only in the
// data of services.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>

#include <sys/mman.h>
#include <unistd.h>

#include "base/files/unique_fd.hpp"
#include "cli/commands/backup/contents.hpp"
#include "cli/commands/backup/layout.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace p2p::backup;
  const p2p::UniqueFd file(::memfd_create("archive", MFD_CLOEXEC));
  if (::pwrite(file.get(), data, size, 0) != static_cast<ssize_t>(size)) std::abort();
  const auto contents = read_contents(file.get());
  if (!contents) return 0;
  for (const auto& [name, entry] : contents->entries) {
    if (name.empty() || name.starts_with('/') || ('/' + name + '/').contains("/../")) std::abort();
    const bool is_plain = entry.type == Entry::Type::file || entry.type == Entry::Type::folder;
    if (!is_plain && part_of(name) != Part::service_data) std::abort();
    const std::size_t slash = name.rfind('/');
    if (slash != name.npos && contents->entries.at(name.substr(0, slash)).type != Entry::Type::folder)
      std::abort();
  }
  for (const auto& [account, tree] : contents->accounts)
    for (const auto& [name, entry] : tree.entries) {
      if (('/' + account + '/' + name + '/').contains("/../")) std::abort();
      if (entry.type == Entry::Type::symbolic_link && !is_link_within_data(name, entry.target)) std::abort();
      if (entry.type == Entry::Type::hard_link && tree.entries.at(entry.target).type != Entry::Type::file)
        std::abort();
    }
  if (contents->all_bytes() > max_unpacked_bytes) std::abort();
  return 0;
}
