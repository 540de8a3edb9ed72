#include "hosting/folder/folder_watch.hpp"

#include <cerrno>
#include <cstring>
#include <deque>
#include <filesystem>
#include <system_error>

#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include "hosting/folder/service_source.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

constexpr std::uint32_t directory_events =
    IN_CREATE | IN_DELETE | IN_MOVED_FROM | IN_MOVED_TO | IN_ATTRIB | IN_ONLYDIR;
constexpr std::uint32_t self_removed_events = IN_DELETE_SELF | IN_MOVE_SELF;
constexpr std::uint32_t service_events =
    directory_events | self_removed_events | IN_CLOSE_WRITE | IN_MODIFY | IN_EXCL_UNLINK | IN_DONT_FOLLOW;

/// Whether a created file is still to be written. Links are complete at once, and no close event follows.
bool is_incomplete(const std::string& path) {
  struct stat facts{};
  return ::lstat(path.c_str(), &facts) == 0 && S_ISREG(facts.st_mode) && facts.st_nlink == 1;
}

/// The folders above `folder`, each with the names in it that may lead elsewhere later: symbolic links, also those
/// that a link leads through, the folder itself, and the first part that is missing.
std::map<std::string, std::set<std::string>> folders_above(const std::string& folder) {
  constexpr int max_links = 40;  // as the kernel follows
  std::error_code error;
  const fs::path absolute = fs::absolute(folder, error).lexically_normal();
  std::deque<fs::path> rest(absolute.begin(), absolute.end());
  if (!rest.empty() && rest.back().empty()) rest.pop_back();  // a slash at the end
  std::map<std::string, std::set<std::string>> above;
  fs::path at;
  for (int links = 0; !rest.empty() && links <= max_links;) {
    const fs::path part = rest.front();
    rest.pop_front();
    if (part.is_absolute()) at = part;
    if (part == "..") at = at.parent_path();
    if (part.empty() || part.is_absolute() || part == "." || part == "..") continue;
    std::set<std::string>& names = above[at.string()];
    const fs::path next = at / part;
    const fs::file_status status = fs::symlink_status(next, error);
    if (rest.empty() || status.type() != fs::file_type::directory) names.insert(part.string());
    if (status.type() == fs::file_type::symlink) {
      const fs::path target = fs::read_symlink(next, error);
      rest.insert(rest.begin(), target.begin(), target.end());
      ++links;
    } else if (status.type() == fs::file_type::directory) {
      at = next;
    } else {
      break;
    }
  }
  return above;
}

/// Hidden files are no part of a service, except `..data`: to change a volume, Kubernetes switches this link.
bool is_ignored(const std::string& name) {
  return name.empty() || (name.starts_with('.') && !name.starts_with(".."));
}

}  // namespace

FolderWatch::FolderWatch(Loop& loop, Log& log, std::string services_folder, Hooks hooks)
    : loop_(loop),
      log_(log),
      services_folder_(std::move(services_folder)),
      hooks_(std::move(hooks)),
      inotify_(::inotify_init1(IN_NONBLOCK | IN_CLOEXEC)) {
  if (!inotify_) {
    log_.warn("Hosting",
              "inotify is not available, so changed services are noticed only by the periodic scan "
              "(services.scan_interval): {}",
              std::generic_category().message(errno));
    return;
  }
  readable_ = std::make_unique<FdWatch>(loop_, inotify_.get(), [this] { read_events(); });
}

int FolderWatch::add(const std::string& path, Watched watched, std::uint32_t mask) {
  if (!inotify_) return -1;
  if (watches_.size() >= max_watches) errno = ENOSPC;
  const int watch =
      watches_.size() >= max_watches ? -1 : ::inotify_add_watch(inotify_.get(), path.c_str(), mask);
  if (watch >= 0)
    watches_[watch] = std::move(watched);
  else if (errno == ENOSPC && !std::exchange(full_, true))
    log_.warn("Hosting",
              "too many folders to watch: some changed services are noticed only by the periodic scan "
              "(services.scan_interval); raise the sysctl fs.inotify.max_user_watches");
  return watch;
}

void FolderWatch::watch_root() {
  const std::string root = services_folder_ + '/';  // with the slash, a symbolic link is followed
  const int now = add(root, {}, directory_events | self_removed_events | IN_CLOSE_WRITE);
  if (root_ >= 0 && root_ != now) {  // the folder was replaced
    ::inotify_rm_watch(inotify_.get(), root_);
    watches_.erase(root_);
    for (auto it = watches_.begin(); it != watches_.end();) {
      const bool inside = !it->second.folder.empty();
      if (inside) ::inotify_rm_watch(inotify_.get(), it->first);
      it = inside ? watches_.erase(it) : std::next(it);
    }
    writing_.clear();
  }
  root_ = now;
  watch_above();
}

/// After a deployment that switches the link `current` from one release to the next, or replaces a folder above,
/// everything below is new.
void FolderWatch::watch_above() {
  std::set<int> watched;
  for (auto& [folder, names] : folders_above(services_folder_)) {
    const std::uint32_t mask = self_removed_events | (names.empty() ? IN_ONLYDIR : directory_events);
    if (const int watch = add(folder, {{}, {}, true, std::move(names)}, mask); watch >= 0)
      watched.insert(watch);
  }
  std::erase_if(watches_, [&](const auto& watch) {
    if (!watch.second.above || watched.contains(watch.first)) return false;
    ::inotify_rm_watch(inotify_.get(), watch.first);
    return true;
  });
}

bool FolderWatch::watch_service(const std::string& folder, const std::vector<std::string>& inside) {
  bool any_added = false;
  for (const std::string& part : inside) {
    const std::size_t before = watches_.size();
    (void)add(services_folder_ + '/' + folder + (part.empty() ? "" : '/' + part), {folder, part},
              service_events);
    any_added = any_added || watches_.size() > before;
  }
  return any_added;
}

bool FolderWatch::is_being_written(const std::string& folder) {
  const auto found = writing_.find(folder);
  if (found == writing_.end()) return false;
  const Instant now = loop_.clock().now();
  std::erase_if(found->second, [&](const auto& file) { return now - file.second > writing_limit; });
  if (!found->second.empty()) return true;
  writing_.erase(found);
  return false;
}

void FolderWatch::remove_watches(const std::string& folder) {
  std::erase_if(watches_, [&](const auto& watch) {
    if (watch.second.folder != folder) return false;
    ::inotify_rm_watch(inotify_.get(), watch.first);
    return true;
  });
  writing_.erase(folder);
}

void FolderWatch::read_events() {
  alignas(inotify_event) char bytes[16 * 1024];
  const ssize_t size = ::read(inotify_.get(), bytes, sizeof bytes);  // further events trigger the watch again
  for (ssize_t at = 0; at + static_cast<ssize_t>(sizeof(inotify_event)) <= size;) {
    inotify_event event{};
    std::memcpy(&event, bytes + at, sizeof event);
    const char* name = bytes + at + sizeof event;
    at += static_cast<ssize_t>(sizeof event + event.len);
    handle_event(event.wd, {event.mask, event.len > 0 ? std::string(name) : std::string()});
  }
}

void FolderWatch::handle_event(int watch, const Change& change) {
  if ((change.mask & IN_Q_OVERFLOW) != 0) {
    writing_.clear();
    return hooks_.rescan_needed();
  }
  const auto found = watches_.find(watch);
  if (found == watches_.end()) return;
  const Watched at = found->second;
  if ((change.mask & IN_IGNORED) != 0) {  // the folder was deleted, or its watch removed
    watches_.erase(found);
    if (watch == root_) root_ = -1;
    return;
  }
  if (at.above) {
    if ((change.mask & self_removed_events) != 0 || at.names.contains(change.name)) hooks_.rescan_needed();
    return;
  }
  if (watch == root_) return handle_root_event(change);
  handle_service_event(at, change);
}

void FolderWatch::handle_root_event(const Change& change) {
  if ((change.mask & self_removed_events) != 0 || ((change.mask & IN_ATTRIB) != 0 && change.name.empty()))
    return hooks_.rescan_needed();
  if (is_ignored(change.name)) return;
  if (change.name.starts_with("..")) return hooks_.rescan_needed();
  if ((change.mask & (IN_MOVED_FROM | IN_DELETE)) != 0) remove_watches(change.name);
  if ((change.mask & (IN_CREATE | IN_MOVED_TO)) != 0 && (change.mask & IN_ISDIR) != 0)
    (void)watch_service(change.name, {""});
  hooks_.changed(change.name, true);
}

void FolderWatch::handle_service_event(const Watched& at, const Change& change) {
  if (is_ignored(change.name)) return;  // changes of the folder itself are reported by its parent
  track_writing(at, change);
  if ((change.mask & (IN_CREATE | IN_MOVED_TO)) != 0 && (change.mask & IN_ISDIR) != 0)
    (void)watch_service(at.folder, {at.inside.empty() ? change.name : at.inside + '/' + change.name});
  const bool is_complete_library =
      (change.mask & (IN_CLOSE_WRITE | IN_MOVED_TO)) != 0 && change.name.ends_with(".so");
  hooks_.changed(at.folder, is_complete_library);
}

void FolderWatch::track_writing(const Watched& at, const Change& change) {
  if ((change.mask & IN_ISDIR) != 0 || !is_program_file(change.name)) return;
  const std::string file = at.inside + '/' + change.name;
  if ((change.mask & (IN_CLOSE_WRITE | IN_DELETE | IN_MOVED_FROM)) != 0) {
    const auto found = writing_.find(at.folder);
    if (found != writing_.end()) found->second.erase(file);
  } else if ((change.mask & IN_MODIFY) != 0 ||
             ((change.mask & IN_CREATE) != 0 &&
              is_incomplete(services_folder_ + '/' + at.folder + '/' + file))) {
    writing_[at.folder][file] = loop_.clock().now();
  }
}

}  // namespace p2p
