#include "etcd/etcd_folder.hpp"

#include <fcntl.h>
#include <fmt/format.h>

#include "base/files/file_io.hpp"
#include "state/network_files.hpp"

namespace p2p {

std::string EtcdFolder::node_of(std::string_view url) {
  constexpr std::string_view before = "unix://m-", after = ":0";
  if (!url.starts_with(before) || !url.ends_with(after)) return {};
  return std::string(url.substr(before.size(), url.size() - before.size() - after.size()));
}

Result<EtcdFolder> EtcdFolder::open(const StateDir& state, const std::string& group) {
  const Result<std::filesystem::path> run = state.directory(fmt::format("{}/{}/run", etcd_folder, group));
  if (!run) return fail(run.error());
  UniqueFd opened(::open(run->c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  if (!opened) return system_failure(run->native(), "open");
  return EtcdFolder(std::filesystem::absolute(run->parent_path()), std::move(opened));
}

/// What cannot be deleted is tried again at the next start.
void EtcdFolder::remove_others(const StateDir& state, std::string_view group) {
  std::error_code ignored;
  for (const std::string& name : state.names_in(etcd_folder).value_or(std::vector<std::string>()))
    if (std::filesystem::path(name).filename() != group)
      std::filesystem::remove_all(state.path() / name, ignored);
}

bool EtcdFolder::has_data() const {
  std::error_code ignored;
  return std::filesystem::exists(data() / "member" / "wal", ignored);
}

std::string EtcdFolder::path_of(std::string_view socket) const {
  return fmt::format("/proc/self/fd/{}/{}", run_.get(), socket);
}

}  // namespace p2p
