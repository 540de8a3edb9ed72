#include "hosting/accounts/account_record.hpp"

#include <filesystem>

#include <sys/stat.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/files/read_text.hpp"
#include "base/files/staged_file.hpp"
#include "base/secrets/random.hpp"
#include "base/text/trimmed.hpp"
#include "launcher/launch_request.hpp"
#include "model/method_path.hpp"

namespace p2p {
namespace {

Result<void> write_record_file(const std::filesystem::path& path, const std::string& text) {
  if (::mkdir(path.parent_path().c_str(), 0700) != 0 && errno != EEXIST)
    return system_failure(path.parent_path().native(), "mkdir");
  return write_atomically(path, text);
}

}  // namespace

bool AccountRecord::exists() const {
  return !policy_.folder.empty() && (::access(path().c_str(), F_OK) == 0 || errno != ENOENT);
}

std::string AccountRecord::first_name() const {
  if (!exists()) return {};
  const std::string text = read_text(path());
  const std::string second_line = text.substr(text.find('\n') + 1);
  if (second_line == "\n") return {};
  const std::string name(trimmed(second_line, "\n"));
  return is_service_name(name) ? name : folder_;
}

std::string AccountRecord::own_data() const {
  return launcher::names_of({.port = policy_.port, .service = folder_}).state_folder;
}

std::string AccountRecord::old_data() const {
  return policy_.folder + "/data/" + (name_.empty() ? folder_ : name_);
}

bool AccountRecord::is_copying() const { return ::access(copy_path().c_str(), F_OK) == 0; }

Result<std::string> AccountRecord::begin_copy() const {
  if (std::string name = read_text(copy_path()); !name.empty()) return name;
  std::string name = std::to_string(SystemRandom().next());
  if (auto written = write_record_file(copy_path(), name); !written) return fail(written.error());
  return name;
}

Result<void> AccountRecord::write() const {
  if (auto written = write_record_file(path(), own_data() + '\n' + name_ + '\n'); !written) return written;
  if (::unlink(copy_path().c_str()) != 0 && errno != ENOENT) return system_failure(copy_path(), "unlink");
  return {};
}

Result<void> AccountRecord::retire(const std::string& copy) const {
  if (::rename(path().c_str(), (path() + ".former").c_str()) != 0) return system_failure(path(), "rename");
  // This also syncs the folder, and with it the new name.
  return copy.empty() ? Result<void>() : write_record_file(copy_path(), copy);
}

bool has_data(const std::string& folder) {
  std::error_code error;
  return !std::filesystem::is_empty(folder, error) && error != std::errc::no_such_file_or_directory;
}

}  // namespace p2p
