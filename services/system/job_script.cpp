#include "job_script.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <system_error>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "descriptor.hpp"

namespace system_service {
namespace {

/// Returns 0 or errno.
int write_executable(const std::string& file, std::string_view bytes) {
  Descriptor out(::open(file.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, S_IRWXU));
  if (!out || ::fchmod(out.get(), S_IRWXU) != 0) return errno;
  while (!bytes.empty()) {
    const ssize_t written = ::write(out.get(), bytes.data(), bytes.size());
    if (written < 0 && errno != EINTR) return errno;
    if (written > 0) bytes.remove_prefix(static_cast<std::size_t>(written));
  }
  return ::close(out.release()) == 0 ? 0 : errno;
}

}  // namespace

void remove_old_scripts(const std::string& folder, std::string_view own) {
  std::error_code error;
  for (std::filesystem::directory_iterator file(folder, error), end; !error && file != end;
       file.increment(error)) {
    const std::string name = file->path().filename();
    if (name.starts_with("script-") && !name.starts_with(own)) (void)::unlink(file->path().c_str());
  }
}

std::string write_script_file(const std::string& file, std::string_view script) {
  const int error = write_executable(file, script);
  if (error == 0) return {};
  (void)::unlink(file.c_str());
  return error == ENOSPC ? "disk full (No space left on device)" : std::generic_category().message(error);
}

std::string write_script_to_memory(std::string_view script) {
  std::string file = "/dev/shm/p2p-script-XXXXXX";
  if (!Descriptor(::mkostemp(file.data(), O_CLOEXEC))) return {};
  return write_script_file(file, script).empty() ? file : std::string();
}

std::string as_linux_text(std::string script) {
  if (script.starts_with("\xEF\xBB\xBF")) script.erase(0, 3);
  const auto returns = std::ranges::count(script, '\r'), lines = std::ranges::count(script, '\n');
  // Only when each line ends so: a single one may be meant.
  bool is_whole = returns == lines && lines > 0;
  for (auto end = script.find('\n'); is_whole && end != script.npos; end = script.find('\n', end + 1))
    is_whole = end > 0 && script[end - 1] == '\r';
  if (is_whole) std::erase(script, '\r');
  return script;
}

std::vector<std::string> script_command(const std::string& script, std::string file,
                                        const std::vector<std::string>& arguments) {
  std::vector<std::string> words;
  if (script.starts_with("#!")) {
    std::string line = script.substr(2, script.find('\n') - 2);
    if (line.ends_with('\r')) line.pop_back();
    const auto trimmed = [](std::string text) {
      const auto first = text.find_first_not_of(" \t");
      if (first == text.npos) return std::string();
      return text.substr(first, text.find_last_not_of(" \t") - first + 1);
    };
    line = trimmed(std::move(line));
    const auto blank =
        line.find_first_of(" \t");  // as the kernel does: all behind the program is one argument
    words.push_back(line.substr(0, blank));
    if (blank != line.npos) words.push_back(trimmed(line.substr(blank)));
  }
  if (words.empty() || words.front().empty()) words = {"/bin/sh"};
  words.push_back(std::move(file));
  words.insert(words.end(), arguments.begin(), arguments.end());
  return words;
}

}  // namespace system_service
