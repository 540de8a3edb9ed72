#include "channel/leftovers.hpp"

#include <filesystem>

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/files/read_text.hpp"
#include "base/secrets/secret_mask.hpp"
#include "base/text/cut_text.hpp"
#include "base/text/text_encoding.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

/// Each costs about 400 bytes of the service's memory limit. With more files, the user is told that the check is incomplete.
constexpr std::size_t max_stamped_files = 100'000;
/// Three of them and the advice must fit into a job's warning.
constexpr std::size_t max_leftover_name = 70;

/// Interpreters and tools fill these whenever they run, and can do so again.
bool is_cache_folder(const std::filesystem::path& name) { return name == "__pycache__" || name == ".cache"; }

/// The files of the first folder, which is the working folder, have relative paths.
std::map<std::string, std::string> stamp_files(const std::vector<std::string>& folders) {
  namespace fs = std::filesystem;
  std::map<std::string, std::string> stamps;
  for (const std::string& folder : folders) {
    const std::size_t prefix = folder == folders.front() ? folder.size() + 1 : 0;
    std::error_code error;
    for (fs::recursive_directory_iterator entry(folder, fs::directory_options::skip_permission_denied, error),
         end;
         !error && entry != end && stamps.size() < max_stamped_files; entry.increment(error)) {
      if (is_cache_folder(entry->path().filename())) entry.disable_recursion_pending();
      struct stat facts{};
      if (::lstat(entry->path().c_str(), &facts) != 0 || !S_ISREG(facts.st_mode) ||
          facts.st_uid != ::geteuid())
        continue;
      stamps[entry->path().native().substr(prefix)] =
          fmt::format("{} {} {}", facts.st_size, facts.st_mtim.tv_sec, facts.st_mtim.tv_nsec);
    }
  }
  return stamps;
}

/// The runner is this task's parent, and adopts every process that has outlived the command.
std::vector<std::string> adopted_processes() {
  constexpr std::size_t max_proc_file = 4096;
  const std::string own = std::to_string(::getpid()), parent = fmt::format("\nPPid:\t{}\n", ::getppid());
  std::vector<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator each("/proc", error), end; !error && each != end;
       each.increment(error)) {
    const std::string pid = each->path().filename();
    if (pid == own || pid.find_first_not_of("0123456789") != std::string::npos ||
        !read_text(each->path() / "status", max_proc_file).contains(parent))
      continue;
    // A process that has ended has no command line. A bare `cat`, or the shell that is about to become it, is ours:
    // it discards the output of the others.
    const std::string line = read_text(each->path() / "cmdline", max_proc_file);
    if (line.empty() || line == std::string("cat") + '\0' || line.contains("p2p_admin-discard-output"))
      continue;
    const std::string name = read_text(each->path() / "comm", max_proc_file);
    names.push_back(name.substr(0, name.find('\n')));
  }
  return names;
}

std::string leftover_names(std::vector<std::string> names, const std::vector<std::string>& secrets) {
  SecretMask mask;
  for (const std::string& secret : secrets) mask.add(secret);
  for (std::size_t i = 0; i < std::min(names.size(), names_on_screen); ++i) {
    SecretMask::Stream stream;
    std::string name = cut_text(mask.apply(names[i], stream, /*is_end=*/true), max_leftover_name);
    for (std::size_t valid = valid_utf8_bytes(name); valid < name.size(); valid = valid_utf8_bytes(name))
      name[valid] = '?';
    std::ranges::replace_if(name, [](unsigned char each) { return each < ' '; }, '?');
    names[i] = std::move(name);
  }
  return names_text(names, names_on_screen);
}

}  // namespace

Leftovers::Leftovers(const ServiceEnvironment& service)
    : service_(service), files_(stamp_files(service.temporary_folders)) {}

std::vector<std::string> Leftovers::warnings(std::vector<std::string> processes) const {
  std::vector<std::string> written, texts;
  const std::map<std::string, std::string> now = stamp_files(service_.temporary_folders);
  for (const auto& [path, stamp] : now) {
    const auto before = files_.find(path);
    if (before == files_.end() ? files_.size() < max_stamped_files : before->second != stamp)
      written.push_back(path);
  }
  if (!written.empty())
    texts.push_back("files that were written into a temporary folder are discarded: " +
                    leftover_names(std::move(written), service_.secrets) +
                    "; write what must last to $DATA_DIR");
  if (std::max(files_.size(), now.size()) >= max_stamped_files)
    texts.push_back(
        fmt::format("the temporary folders have {} files or more, so not all of them were checked; whatever "
                    "was written there is discarded",
                    max_stamped_files));
  for (std::string& name : adopted_processes()) processes.push_back(std::move(name));
  if (!processes.empty())
    texts.push_back("background processes are killed, even after nohup or setsid: " +
                    leftover_names(std::move(processes), service_.secrets) +
                    "; run them in the foreground, for example with `run --in " + service_.name +
                    " --detach`");
  return texts;
}

}  // namespace p2p
