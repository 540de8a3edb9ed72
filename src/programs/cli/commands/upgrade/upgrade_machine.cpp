#include "cli/commands/upgrade/upgrade_machine.hpp"

#include <vector>

#include <unistd.h>

#include "base/files/file_io.hpp"
#include "cli/settings/installation.hpp"

namespace p2p {

Error exec_packaged_program(std::string_view folder, std::span<const std::string> arguments) {
  std::vector<std::string> words{packaged_helper(folder).string()};
  if (!is_installed_program() || words.front().empty())
    return Error(Errc::unavailable,
                 "the p2p_admin in root's PATH is not from a package or the archive; nothing was changed");
  words.insert(words.end(), arguments.begin(), arguments.end());
  std::vector<char*> pointers;
  for (std::string& word : words) pointers.push_back(word.data());
  pointers.push_back(nullptr);
  ::execv(pointers.front(), pointers.data());
  return system_failure(words.front(), "starting").error();
}

}  // namespace p2p
