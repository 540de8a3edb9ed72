#include "state/joined_cluster.hpp"

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <string_view>
#include <system_error>
#include <utility>

#include "state/cluster_keys.hpp"
#include "state/network_files.hpp"
#include "state/restore_mark.hpp"
#include "state/running_node.hpp"
#include "state/superseded.hpp"

namespace p2p {
namespace {

using Files = std::vector<FileChange>;

Result<Files> files_of_joined(const JoinedCluster& joined, Random& random) {
  ClusterKeys keys{joined.cluster_id, joined.cluster_key.clone(), {}, random_key(random)};
  for (const Secret& key : joined.gossip_keys) keys.gossip_keys.push_back(key.clone());
  auto files = files_of_keys(keys);
  if (!files) return files;
  auto certificate = pem_file(ca_certificate_file, joined.ca_certificate);
  if (!certificate) return fail(std::move(certificate.error()));
  files->push_back(*std::move(certificate));
  files->push_back({std::string(access_file), joined.access_table.clone()});
  if (joined.ca_key.empty()) return files;
  auto key = pem_file(ca_key_file, joined.ca_key.reveal());
  if (!key) return fail(std::move(key.error()));
  FileChange format = format_with_several_coordinators(joined.cluster_id, joined.uses_etcd);
  std::erase_if(*files, [&](const FileChange& file) { return file.name == format.name; });
  files->push_back(std::move(format));
  files->push_back(*std::move(key));
  files->push_back({std::string(joined_coordinator_file), Secret(std::string("1\n"))});
  return files;
}

std::vector<std::string> paths_of_cluster_file(const StateDir& state, const ClusterFile& file) {
  if (!file.is_per_node) return {file.file_name()};
  std::vector<std::string> names;
  std::error_code ignored;
  for (const std::string& node : state.names_in("nodes").value_or(std::vector<std::string>()))
    if (std::filesystem::exists(state.path() / node / file.file_name(), ignored))
      names.push_back(node + '/' + file.file_name());
  return names;
}

/// Whatever belongs to a cluster and not to the machine: keys, certificates, join tokens, tables, addresses of members.
Result<Files> files_of_own_cluster(const StateDir& state, ClusterFiles declared) {
  std::vector<std::string> names{"cluster.json",
                                 "cluster.key",
                                 "gossip.keys",
                                 std::string(enrolment_file),
                                 std::string(access_file),
                                 std::string(restore_mark_file),
                                 std::string(recovery_notice_file)};
  for (std::size_t number = 1; number <= max_other_access_files; ++number)
    names.push_back(other_access_file(number));
  for (const std::string_view folder : {"jwt", "tls", "nodes"}) {
    auto found = state.names_in(folder);
    if (!found) return fail(std::move(found.error()));
    for (std::string& name : *found)
      names.push_back(folder == "nodes" ? name + "/peers.json" : std::move(name));
  }
  for (const ClusterFile& file : declared)
    std::ranges::move(paths_of_cluster_file(state, file), std::back_inserter(names));
  Files files;
  for (std::string& name : names) {
    auto bytes = state.read(name);
    if (!bytes && bytes.error().code() == Errc::not_found) continue;
    if (!bytes) return fail(std::move(bytes.error()));
    files.push_back({std::move(name), *std::move(bytes)});
  }
  return files;
}

const FileChange* find_file(const Files& files, std::string_view name) {
  const auto at = std::ranges::find(files, name, &FileChange::name);
  return at == files.end() ? nullptr : &*at;
}

bool is_stored(const Files& own, const FileChange& file) {
  const FileChange* stored = find_file(own, file.name);
  return stored != nullptr && stored->bytes->reveal() == file.bytes->reveal();
}

/// Makes the changes after moving these folders, which may be too large for `write_together`, into `folder`. In that order, no
/// crash leaves a coordinator with stores that it would offer to its new writer.
Result<void> set_aside_and_write(const StateDir& state, std::vector<std::string_view> names,
                                 const std::string& folder, const Files& changes) {
  std::error_code error;
  std::erase_if(names,
                [&](std::string_view name) { return !std::filesystem::exists(state.path() / name, error); });
  if (names.empty()) return state.write_together(changes);
  const Result<std::filesystem::path> aside = state.directory(folder);
  if (!aside) return fail(aside.error());
  Result<void> done;
  for (const std::string_view name : names) {
    std::filesystem::rename(state.path() / name, *aside / name, error);
    if (error)
      done = fail(Errc::unavailable,
                  (state.path() / name).native() + ": cannot be moved to " + folder + ": " + error.message());
  }
  if (done) done = state.write_together(changes);
  // With that file, the next start finishes the changes.
  if (!done && !std::filesystem::exists(state.path() / "unfinished.json", error))
    for (const std::string_view name : names)
      std::filesystem::rename(*aside / name, state.path() / name, error);
  return done;
}

/// Journals stay with the machine, and so does format 4. Whatever needs format 5 belongs to one cluster.
void carry_over_format(const StateDir& state, const std::string& own_id, const JoinedCluster& joined,
                       Files& files) {
  const bool again = own_id == joined.cluster_id;
  if (const std::int64_t own = state_format(state); own >= copies_format)
    *std::ranges::find(files, "cluster.json", &FileChange::name) =
        format_file(joined.cluster_id, again ? own : copies_format);
  if (again) return;
  if (own_id.empty()) files.push_back({std::string(format_permit_file), Secret()});
  files.push_back({std::string(databases_permit_file), std::nullopt});
  if (joined.permits_databases && (own_id.empty() || permits_databases(state))) files.back().bytes = Secret();
}

/// Keys that were set aside are never overwritten: a machine may leave the same cluster twice.
std::string unused_folder(const StateDir& state, const std::string& cluster_id) {
  const std::string first = "earlier/" + (cluster_id.empty() ? "unnamed" : cluster_id);
  std::string name = first;
  std::error_code ignored;
  for (int number = 2; std::filesystem::exists(state.path() / name, ignored); ++number)
    name = first + "-" + std::to_string(number);
  return name;
}

}  // namespace

Result<void> adopt_cluster(const StateDir& state, ClusterFiles declared, const JoinedCluster& joined,
                           Random& random) {
  auto files = files_of_joined(joined, random);
  if (!files) return fail(std::move(files.error()));
  const auto idle = keep_nodes_out(state);
  if (!idle && idle.error().code() != Errc::conflict) return fail(idle.error());
  if (auto finished = state.finish_changes(); !finished) return finished;
  const auto own_id = read_cluster_id(state);
  if (!own_id) return fail(own_id.error());
  auto own = files_of_own_cluster(state, declared);
  if (!own) return fail(std::move(own.error()));
  carry_over_format(state, *own_id, joined, *files);

  const bool again = *own_id == joined.cluster_id;
  if (again && find_file(*own, ca_key_file) != nullptr)
    return fail(Errc::conflict,
                state.path().native() +
                    ": belongs to the coordinator of this cluster, so its nodes need no join token; if the "
                    "coordinator has moved to another machine, move " +
                    std::string(ca_key_file) + " out of this directory first");
  if (again) {
    std::erase_if(*files, [&](const FileChange& file) {
      return file.name == "jwt/ed25519.seed" || is_stored(*own, file);
    });
    const auto changes_at_run_time = [](const FileChange& file) {
      return file.name == access_file || file.name == "gossip.keys" || file.name == ca_certificate_file;
    };
    if (files->empty() || (!idle && std::ranges::all_of(*files, changes_at_run_time))) return {};
  }
  if (!idle) return fail(idle.error());

  Files changes;
  const bool leaves = !again && !own->empty();
  const std::string folder = unused_folder(state, *own_id);
  if (leaves) {
    for (FileChange& file : *own) {
      if (find_file(*files, file.name) == nullptr) changes.push_back({file.name, std::nullopt});
      changes.push_back({folder + "/" + file.name, std::move(file.bytes)});
    }
  }
  std::ranges::move(*files, std::back_inserter(changes));
  std::vector<std::string_view> large{"stores", "store-lineage"};
  if (leaves) large.push_back(superseded_folder);
  return set_aside_and_write(state, std::move(large), folder, changes);
}

Result<void> give_up_ca(const StateDir& state, ClusterFiles declared, Random& random) {
  Files changes;
  for (const std::string_view name : {ca_key_file, next_ca_key_file, joined_coordinator_file, enrolment_file,
                                      restore_mark_file, recovery_notice_file})
    changes.push_back({std::string(name), std::nullopt});
  for (const ClusterFile& file : declared)
    if (file.holds_secrets)
      for (std::string& name : paths_of_cluster_file(state, file))
        changes.push_back({std::move(name), std::nullopt});
  changes.push_back(new_jwt_seed_file(random));
  std::error_code error;
  std::filesystem::remove_all(state.path() / etcd_folder, error);
  if (auto written = state.write_together(changes); !written || !error) return written;
  return fail(Errc::unavailable, (state.path() / etcd_folder).native() + ": " + error.message());
}

}  // namespace p2p
