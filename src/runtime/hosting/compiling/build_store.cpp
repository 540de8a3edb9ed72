#include "hosting/compiling/build_store.hpp"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <csignal>
#include <filesystem>
#include <fstream>

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/types.h>
#include <unistd.h>

#include "base/files/read_text.hpp"
#include "base/files/staged_file.hpp"
#include "hosting/compiling/compile_command.hpp"
#include "hosting/folder/remove_tree.hpp"
#include "hosting/processes/discard_work_folder.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t name_length = 32;  // digits of a key (of 64) that are used in file names
constexpr std::size_t max_logs = 6;

/// For lists of dependencies and logs. Without its list a library is built again at the next start, and the reason of a
/// failed build is reported without its log too.
void write_if_possible(const std::string& path, const std::string& text) {
  (void)write_atomically(path, text, {.is_durable = false});
}

std::vector<std::string> lines_of(const std::string& text) {
  std::vector<std::string> lines;
  for (std::size_t begin = 0; begin < text.size();) {
    const auto end = std::min(text.find('\n', begin), text.size());
    lines.push_back(text.substr(begin, end - begin));
    begin = end + 1;
  }
  return lines;
}

/// The files of a folder with the extension `end`, most recently used first.
std::vector<fs::path> newest_first(const std::string& folder, std::string_view end) {
  std::vector<std::pair<fs::file_time_type, fs::path>> found;
  std::error_code error;
  for (fs::directory_iterator it(folder, error), last; !error && it != last; it.increment(error)) {
    const std::string name = it->path().filename().string();
    if (name.ends_with(end) && !name.starts_with("run-"))
      found.emplace_back(it->last_write_time(error), it->path());
  }
  std::sort(found.begin(), found.end(), [](const auto& a, const auto& b) { return a.first > b.first; });
  std::vector<fs::path> paths;
  for (auto& [time, path] : found) paths.push_back(std::move(path));
  return paths;
}

/// Also true for processes of other users and for zombies.
bool process_exists(pid_t pid) { return ::kill(pid, 0) == 0 || errno != ESRCH; }

/// The process that "work-123-4" or "run-123-4.so" belongs to; 0 for other files.
int owner_of(const std::string& name) {
  for (const std::string_view begin : {"work-", "run-"}) {
    if (!name.starts_with(begin)) continue;
    int pid = 0;
    const char* first = name.data() + begin.size();
    const bool read = std::from_chars(first, name.data() + name.size(), pid).ec == std::errc{};
    return read ? std::max(pid, 0) : 0;
  }
  return 0;
}

/// Called when a node starts. After a reboot, the pid of the earlier node may be our own, that of one of our threads, or that of
/// another user's process, which cannot be a node of this state directory.
bool is_leftover(const std::string& name) {
  const int pid = owner_of(name);
  return pid > 0 && (pid == ::getpid() || ::kill(pid, 0) != 0 ||
                     ::access(("/proc/self/task/" + std::to_string(pid)).c_str(), F_OK) == 0);
}

/// When the builds of a folder were last used; `now` while a process uses them.
fs::file_time_type last_use(const fs::path& folder, fs::file_time_type now) {
  std::error_code error;
  fs::file_time_type last = fs::last_write_time(folder, error);
  for (fs::directory_iterator it(folder, error), end; !error && it != end; it.increment(error)) {
    std::error_code inside;
    const int pid = owner_of(it->path().filename().string());
    if (pid > 0 && process_exists(pid)) return now;
    last = std::max(last, it->last_write_time(inside));
  }
  return error ? now : last;
}

std::unexpected<FailureReason> state_dir_error(const std::error_code& error) {
  return failed_step("load", "the state directory cannot be written: " + error.message());
}

}  // namespace

std::vector<std::string> read_dependencies(const std::string& work, std::size_t sources) {
  std::vector<std::string> all;
  for (std::size_t i = 0; i < sources; ++i) {
    const auto names = parse_dependencies(read_text(work + '/' + dependency_name(i)));
    all.insert(all.end(), names.begin(), names.end());
  }
  // With a precompiled header the compiler lists its source too, besides all that was read for it.
  std::erase_if(all, [](const std::string& name) { return name.find(sdk_header_mark) != name.npos; });
  std::sort(all.begin(), all.end());
  all.erase(std::unique(all.begin(), all.end()), all.end());
  return all;
}

BuildStore::BuildStore(std::string state_dir)
    : state_dir_(std::move(state_dir)), root_(state_dir_ + "/build") {}

std::optional<BuildStore::Built> BuildStore::find(const std::string& service, const BuildInputs& base,
                                                  const std::vector<std::string>& sources,
                                                  const Snapshot& snapshot) const {
  for (const fs::path& list : newest_first(folder(service), ".d")) {
    Built built;
    built.dependencies = lines_of(read_text(list.string()));
    auto key = build_key(base, sources, snapshot, built.dependencies);
    if (!key) continue;
    built.key = *std::move(key);
    built.path = folder(service) + '/' + built.key.substr(0, name_length) + ".so";
    std::error_code error;
    if (list.stem() != built.key.substr(0, name_length)) continue;
    if (!fs::is_regular_file(built.path, error)) continue;
    fs::last_write_time(built.path, fs::file_time_type::clock::now(), error);
    return built;
  }
  return std::nullopt;
}

HostingResult<std::string> BuildStore::create_work_folder(const std::string& service,
                                                          std::uint64_t number) const {
  const std::string work =
      folder(service) + "/work-" + std::to_string(::getpid()) + '-' + std::to_string(number);
  std::error_code error;
  fs::create_directories(work + "/tmp", error);
  if (error) {
    remove_work_folder(work);
    return state_dir_error(error);
  }
  fs::permissions(root_, fs::perms::owner_all,
                  error);  // no other user may change libraries that the node loads
  if (error) return state_dir_error(error);
  return work;
}

HostingResult<BuildStore::Built> BuildStore::store_library(const std::string& service,
                                                           const BuildInputs& base,
                                                           const std::vector<std::string>& sources,
                                                           const Snapshot& snapshot,
                                                           const std::string& work) const {
  Built built;
  built.dependencies = read_dependencies(work, sources.size());
  auto key = build_key(base, sources, snapshot, built.dependencies);
  if (!key) return failed_step(std::move(key.error()));
  built.key = *std::move(key);
  const std::string place = folder(service) + '/' + built.key.substr(0, name_length);
  built.path = place + ".so";
  std::error_code error;
  fs::rename(work + '/' + std::string(library_name), built.path, error);
  if (error == std::errc::no_such_file_or_directory &&
      ::access((work + '/' + std::string(library_name)).c_str(), F_OK) != 0)
    return failed_step(
        "compile", "the compiler reported success but wrote no library; check the setting services.compiler");
  if (error) return state_dir_error(error);
  std::string list;
  for (const std::string& name : built.dependencies) list += name + '\n';
  write_if_possible(place + ".d", list);
  remove_old(service);
  return built;
}

std::string BuildStore::write_log(const std::string& service, const std::string& key,
                                  const std::string& text) const {
  const std::string name = key.substr(0, name_length) + ".log";
  write_if_possible(folder(service) + '/' + name, text);
  const auto logs = newest_first(folder(service), ".log");
  std::error_code error;
  for (std::size_t i = max_logs; i < logs.size(); ++i) fs::remove(logs[i], error);
  return "build/" + service + '/' + name;
}

void BuildStore::remove_old(const std::string& service) const {
  const auto libraries = newest_first(folder(service), ".so");
  std::error_code error;
  for (std::size_t i = max_kept; i < libraries.size(); ++i)
    for (const char* end : {".so", ".d", ".log"})
      fs::remove(fs::path(libraries[i]).replace_extension(end), error);
}

void BuildStore::remove_work_folder(const std::string& work) const {
  std::error_code error;
  remove_tree(work, error);
}

std::string BuildStore::run_name(const std::string& service, std::uint64_t number) const {
  return folder(service) + "/run-" + std::to_string(::getpid()) + '-' + std::to_string(number) + ".so";
}

HostingResult<std::string> BuildStore::copy_to_run(const std::string& service, std::uint64_t number,
                                                   const std::string& library) const {
  std::string copy = run_name(service, number);
  std::error_code error;
  fs::copy_file(library, copy, fs::copy_options::overwrite_existing, error);
  if (!error) return copy;
  std::error_code ignored;
  fs::remove(copy, ignored);  // a part of it, on a full disk
  return state_dir_error(error);
}

HostingResult<std::string> BuildStore::write_to_run(const std::string& service, std::uint64_t number,
                                                    std::string_view bytes) const {
  std::string copy = run_name(service, number);
  std::error_code error;
  fs::create_directories(folder(service), error);
  fs::permissions(root_, fs::perms::owner_all, error);
  if (error) return state_dir_error(error);
  fs::remove(copy, error);
  auto written = write_private(copy, bytes);
  if (written) return copy;
  fs::remove(copy, error);
  return failed_step(std::move(written.error()));
}

void BuildStore::remove_unused(fs::file_time_type now) const {
  std::error_code error;
  std::vector<fs::path> old;
  for (fs::directory_iterator it(root_, error), end; !error && it != end; it.increment(error))
    if (it->is_directory(error) && now - last_use(it->path(), now) > unused_for) old.push_back(it->path());
  for (const fs::path& path : old) {
    for (fs::directory_iterator it(path, error), end; !error && it != end; it.increment(error))
      if (owner_of(it->path().filename()) > 0) discard_work_folder(it->path());
    remove_tree(path, error);
  }
}

void BuildStore::remove_leftovers() const {
  std::error_code error;
  for (fs::directory_iterator it(root_, error), end; !error && it != end; it.increment(error)) {
    std::error_code inside;
    std::vector<fs::path> old;
    for (fs::directory_iterator in(it->path(), inside), last; !inside && in != last; in.increment(inside))
      if (is_leftover(in->path().filename().string())) old.push_back(in->path());
    for (const fs::path& path : old) discard_work_folder(path);
  }
}

LoadMark::LoadMark(const std::string& folder, const std::string& content) : path_(folder + "/loading") {
  std::ifstream found(path_);
  std::string loaded;
  pid_t pid = 0;
  if (found >> loaded >> pid) crashed_before_ = loaded == content && !process_exists(pid);
  if (crashed_before_) return;
  const int file = ::open(path_.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
  if (file < 0) return;  // the service is loaded even without a mark
  const std::string text = content + ' ' + std::to_string(::getpid()) + '\n';
  [[maybe_unused]] const ssize_t written = ::write(file, text.data(), text.size());
  ::close(file);
}

void LoadMark::remove(const std::string& folder) { ::unlink((folder + "/loading").c_str()); }

LoadMark::~LoadMark() {
  if (!crashed_before_) ::unlink(path_.c_str());
}

}  // namespace p2p
