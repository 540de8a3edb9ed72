#include "hosting/tasks/remembered_name.hpp"

#include <sys/stat.h>

#include "base/files/file_io.hpp"
#include "base/files/read_text.hpp"
#include "base/files/staged_file.hpp"
#include "base/text/trimmed.hpp"
#include "model/method_path.hpp"

namespace p2p {

std::string remembered_name(const AccountPolicy& policy, const std::string& folder) {
  constexpr std::size_t max_bytes = 256;
  if (policy.folder.empty()) return {};
  const std::string text = read_text(policy.folder + "/names/" + folder, max_bytes);
  const std::string name(trimmed(text, "\n"));
  return is_service_name(name) ? name : "";
}

Result<void> remember_name(const AccountPolicy& policy, const std::string& folder, const std::string& name) {
  const std::string before = remembered_name(policy, folder), directory = policy.folder + "/names";
  if (policy.folder.empty() || name == before || !is_service_name(name)) return {};
  if (::mkdir(directory.c_str(), S_IRWXU) != 0 && errno != EEXIST) return system_failure(directory, "mkdir");
  // Most services have their folder's name. A node that starts hundreds of them must not wait for the disk each time.
  return write_atomically(directory + '/' + folder, name + '\n',
                          {.is_durable = name != folder || !before.empty()});
}

}  // namespace p2p
