#include "cli/commands/backup/torn_data.hpp"

#include <cstddef>
#include <ctime>
#include <filesystem>
#include <map>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/text/trimmed.hpp"
#include "cli/commands/backup/layout.hpp"
#include "launcher/account_files.hpp"
#include "state/state_dir.hpp"

namespace p2p::backup {
namespace {

/// What has changed in one data folder.
struct Changes {
  std::size_t files = 0;
  bool has_other_names = false;  ///< something was created, renamed or deleted, such as a journal

  /// A time in the future is from before the clock was set back.
  void note(bool is_folder, std::int64_t changed_ns, std::int64_t since) {
    constexpr std::int64_t tolerance_ns = 1'000'000'000;
    if (changed_ns < since || changed_ns > file_time_ns() + tolerance_ns) return;
    if (is_folder)
      has_other_names = true;
    else
      ++files;
  }
  [[nodiscard]] bool is_torn() const { return has_other_names || files > 1; }
};

/// A data folder has the name of its service, which can differ from that of the service's folder (remembered_name.hpp).
std::string service_of_data(const Snapshot& snapshot, const std::filesystem::path& data) {
  const std::filesystem::path node = data.parent_path().parent_path();
  std::string folder = data.filename();
  for (const SnapshotFile& each : snapshot.files)
    if (const std::filesystem::path name = each.entry.name;
        each.bytes && name.parent_path() == node / "names" &&
        trimmed(*each.bytes, "\n") == data.filename().native())
      folder = name.filename();
  return folder + '@' + node.filename().native();
}

}  // namespace

std::filesystem::path data_folder_of_file(const std::string& name) {
  if (part_of(name) != Part::service_data) return {};
  const std::filesystem::path path = name;
  const std::vector<std::filesystem::path> parts(path.begin(), path.end());
  return parts.at(0) / parts.at(1) / parts.at(2) / parts.at(3);
}

std::int64_t file_time_ns() {
  struct stat now{};
  (void)::clock_gettime(CLOCK_REALTIME_COARSE, &now.st_ctim);
  return launcher::changed_ns(now);
}

void expose_mapped_writes(const std::filesystem::path& folder) {
  // The node's account cannot open the folder of another one.
  if (const UniqueFd opened(::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)); opened)
    (void)::syncfs(opened.get());
  else
    ::sync();
}

bool is_account_torn(const launcher::Request& service, std::int64_t since) {
  using Kind = launcher::AccountFile::Kind;
  Changes changes;
  launcher::read_account_files(service, [&](const launcher::AccountFile& each) {
    if (each.kind == Kind::unreadable) changes.has_other_names = true;
    if (each.kind != Kind::special) changes.note(each.kind == Kind::folder, each.changed_ns, since);
    return !changes.is_torn();
  });
  return changes.is_torn();
}

std::set<std::string> torn_in_state(const Snapshot& snapshot, std::span<const SnapshotFile> copied,
                                    const std::vector<std::string>& torn_files) {
  std::map<std::filesystem::path, Changes> changes;
  for (const SnapshotFile& each : copied)
    if (struct stat facts{}; part_of(each.entry.name) == Part::service_data &&
                             ::lstat((snapshot.folder / each.entry.name).c_str(), &facts) == 0)
      changes[data_folder_of_file(each.entry.name)].note(S_ISDIR(facts.st_mode), launcher::changed_ns(facts),
                                                         snapshot.began_ns);
  std::set<std::string> torn;
  for (const auto& [folder, each] : changes)
    if (each.is_torn()) torn.insert(service_of_data(snapshot, folder));
  for (const std::string& name : torn_files)
    if (part_of(name) == Part::service_data)
      torn.insert(service_of_data(snapshot, data_folder_of_file(name)));
  std::erase_if(torn, [](const std::string& name) { return !launcher::parse_folder_name(name); });
  return torn;
}

std::set<std::string> unaccepted_services(const std::set<std::string>& torn, const Acceptance& accepted) {
  std::set<std::string> services;
  for (const std::string& name : torn)
    if (std::string service = name.substr(0, name.find('@')); !accepted.covers(Risk::Kind::data, service))
      services.insert(std::move(service));
  return services;
}

Result<void> disable_torn(const std::filesystem::path& folder, Contents& contents,
                          const Acceptance& accepted) {
  for (const auto& [name, tree] : contents.accounts)
    if (!tree.entries.empty() && contents.lost.contains(std::string(accounts_folder) + '/' + name))
      contents.torn.insert(name);
  const Result<StateDir> state = StateDir::open(folder);
  if (!state) return fail(state.error());
  for (const std::string& name : contents.torn) {
    const launcher::Outcome<launcher::Request> copy = launcher::parse_folder_name(name);
    if (!copy || accepted.covers(Risk::Kind::data, copy->service)) continue;
    const std::string file = "nodes/" + std::to_string(copy->port) + "/disabled";
    const Result<Secret> before = state->read(file);
    if (!before && before.error().code() != Errc::not_found) return fail(before.error());
    const std::string others(before ? before->reveal() : "");
    if (auto written = state->write(file, others + copy->service + '\n'); !written) return written;
  }
  return {};
}

}  // namespace p2p::backup
