#include "hosting/tasks/remembered_name.hpp"

#include <filesystem>

#include <sys/stat.h>

#include "base/files/file_io.hpp"
#include "base/files/read_text.hpp"
#include "base/files/staged_file.hpp"
#include "base/text/trimmed.hpp"
#include "hosting/accounts/account_record.hpp"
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
  // Most services have their folder's name. A node that starts hundreds of them must not wait for the disk each time.
  const bool is_needed = name != folder || !before.empty();
  Result<void> saved;
  if (::mkdir(directory.c_str(), S_IRWXU) != 0 && errno != EEXIST) saved = system_failure(directory, "mkdir");
  if (saved) saved = write_atomically(directory + '/' + folder, name + '\n', {.is_durable = is_needed});
  return is_needed ? saved : Result<void>();
}

void forget_unused_names(const AccountPolicy& policy, const std::string& services_dir,
                         const std::function<bool(const std::string& folder)>& is_loaded) {
  namespace fs = std::filesystem;
  if (policy.folder.empty()) return;
  std::error_code error, ignored;  // the next call tries again
  for (fs::directory_iterator each(policy.folder + "/names", error), end; !error && each != end;
       each.increment(error)) {
    const std::string folder = each->path().filename();
    if (is_loaded(folder) ||
        fs::symlink_status(fs::path(services_dir) / folder, ignored).type() != fs::file_type::not_found)
      continue;
    const std::string name = remembered_name(policy, folder);
    if (name == folder || !has_data(AccountRecord(policy, folder, name).old_data()))
      fs::remove(each->path(), ignored);
  }
}

}  // namespace p2p
