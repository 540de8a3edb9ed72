#include "state/cluster_keys.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <filesystem>
#include <span>
#include <utility>

#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"

namespace p2p {
namespace {

constexpr std::size_t key_bytes = 32, id_bytes = 16, max_gossip_keys = 3;
// packaging/Debian.cmake reads the last number of the next line.
constexpr std::int64_t format = 1, standby_format = 2, etcd_format = 3, newest_format = 5;
constexpr std::string_view id_file = "cluster.json", cluster_key_file = "cluster.key",
                           gossip_file = "gossip.keys", seed_file = "jwt/ed25519.seed";

std::string random_bytes(Random& random, std::size_t count) {
  std::string bytes(count, '\0');
  random.fill(std::as_writable_bytes(std::span(bytes)));
  return bytes;
}

std::unexpected<Error> damaged_file(const StateDir& state, std::string_view name, const std::string& reason) {
  return fail(Errc::unavailable, (state.path() / name).native() + ": is damaged (" + reason +
                                     "); restore it from a backup (the node never regenerates it)");
}

/// The first start creates what is missing. A later one never does: new keys would separate the node from its
/// cluster.
enum class Start { first, later };

std::unexpected<Error> missing_file(const StateDir& state, std::string_view name) {
  return fail(Errc::unavailable, (state.path() / name).native() +
                                     ": is missing, although nodes of this cluster have run here; restore it "
                                     "from a backup (the node never regenerates it)");
}

/// What is wrong with `bytes`, which should be `least` to `most` keys of 32 bytes, one after another; empty when
/// nothing is.
std::string problem_with_keys(std::string_view bytes, std::size_t least, std::size_t most) {
  if (bytes.size() % key_bytes != 0 || bytes.size() < least * key_bytes || bytes.size() > most * key_bytes) {
    if (most == 1) return std::to_string(bytes.size()) + " bytes instead of " + std::to_string(key_bytes);
    return std::to_string(bytes.size()) + " bytes are not " + std::to_string(least) + " to " +
           std::to_string(most) + " keys of " + std::to_string(key_bytes);
  }
  // What some file systems leave after a power failure during a write.
  for (; !bytes.empty(); bytes.remove_prefix(key_bytes))
    if (std::ranges::all_of(bytes.substr(0, key_bytes), [](char c) { return c == '\0'; }))
      return "an all-zero key";
  return {};
}

Result<Secret> load_key(const StateDir& state, Random& random, std::string_view name, Start start) {
  auto key = start == Start::later ? state.read(name)
                                   : state.read_or_create(name, [&] { return random_key(random); });
  if (!key && key.error().code() == Errc::not_found) return missing_file(state, name);
  if (!key) return key;
  if (const std::string problem = problem_with_keys(key->reveal(), 1, 1); !problem.empty())
    return damaged_file(state, name, problem);
  return key;
}

Result<std::vector<Secret>> gossip_keys_of(const StateDir& state, const Result<Secret>& bytes) {
  if (!bytes) return fail(bytes.error());
  if (const std::string problem = problem_with_keys(bytes->reveal(), 1, max_gossip_keys); !problem.empty())
    return damaged_file(state, gossip_file, problem);
  std::vector<Secret> keys;
  for (std::size_t at = 0; at < bytes->size(); at += key_bytes)
    keys.emplace_back(std::string(bytes->reveal().substr(at, key_bytes)));
  return keys;
}

/// Earlier versions had no such file, so it is created at any start.
Result<std::vector<Secret>> load_gossip_keys(const StateDir& state, Random& random) {
  return gossip_keys_of(state, state.read_or_create(gossip_file, [&] { return random_key(random); }));
}

Result<Secret> gossip_file_of(const std::vector<Secret>& keys) {
  std::string bytes;
  for (const Secret& key : keys) {
    if (key.size() != key_bytes)
      return fail(Errc::invalid_params,
                  "a gossip key received from the cluster is not 32 bytes long, so the keys were not saved; "
                  "check that all nodes run the same release");
    bytes += key.reveal();
  }
  Secret all(std::move(bytes));
  if (const std::string problem = problem_with_keys(all.reveal(), 1, max_gossip_keys); !problem.empty())
    return fail(Errc::invalid_params, std::string(gossip_file) + ": " + problem);
  return all;
}

bool is_cluster_id(const std::string& text) {
  return text.size() == 2 * id_bytes && text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

Secret id_file_of(const std::string& cluster_id, std::int64_t version = format) {
  return Secret(json::dump(Value{{"cluster_id", cluster_id}, {"format", version}}) + "\n");
}

Result<std::string> cluster_id_of(const StateDir& state, const Result<Secret>& text) {
  if (!text) return fail(text.error());
  const auto document = json::parse(text->reveal());
  if (!document) return damaged_file(state, id_file, document.error().message());
  const Value &id = (*document)["cluster_id"], &version = (*document)["format"];
  if (!id.is_string() || !is_cluster_id(id.as_string()))
    return damaged_file(state, id_file, "no cluster_id of 32 hexadecimal digits");
  if (version.kind() != Value::Kind::integer || version.as_int() < format ||
      version.as_int() > newest_format) {
    return fail(Errc::unavailable,
                (state.path() / id_file).native() +
                    ": has a format other than 1 to 5; run the newer p2p_admin that wrote it");
  }
  return id.as_string();
}

std::int64_t format_in(std::string_view text) {
  const Value document = json::parse(text).value_or(Value());
  return document["format"].kind() == Value::Kind::integer ? document["format"].as_int() : 0;
}

/// Formats 2 and 3 follow the number of coordinators. Higher ones stay, even if another thread or process has just set them.
Result<void> set_state_format(const StateDir& state, std::int64_t wanted) {
  const auto stays = [wanted](std::int64_t current) {
    return current == wanted || current >= std::max(wanted, copies_format);
  };
  if (stays(state_format(state))) return {};
  return state.update(id_file, [&](std::string_view text) -> Result<Secret> {
    const Result<std::string> id = cluster_id_of(state, Secret(std::string(text)));
    if (!id) return fail(id.error());
    const std::int64_t current = format_in(text);
    return id_file_of(*id, stays(current) ? current : wanted);
  });
}

}  // namespace

Secret random_key(Random& random) { return Secret(random_bytes(random, key_bytes)); }

Result<std::string> read_cluster_id(const StateDir& state) {
  const auto text = state.read(id_file);
  if (!text && text.error().code() == Errc::not_found) return std::string();
  return cluster_id_of(state, text);
}

std::int64_t state_format(const StateDir& state) {
  return format_in(state.read(id_file).value_or(Secret()).reveal());
}

FileChange format_file(const std::string& cluster_id, std::int64_t version) {
  return {std::string(id_file), id_file_of(cluster_id, version)};
}

FileChange format_with_several_coordinators(const std::string& cluster_id, bool uses_etcd) {
  return format_file(cluster_id, uses_etcd ? etcd_format : standby_format);
}

Result<void> set_format_for_coordinators(const StateDir& state, bool uses_etcd) {
  return set_state_format(state, uses_etcd ? etcd_format : standby_format);
}

Result<void> raise_format_for_copies(const StateDir& state) { return set_state_format(state, copies_format); }

bool allow_journals(const StateDir& state) {
  if (state_format(state) >= copies_format) return true;
  return state.read(format_permit_file) && raise_format_for_copies(state);
}

bool permits_databases(const StateDir& state) {
  return state.read(databases_permit_file) || state_format(state) >= databases_format;
}

Result<void> raise_format_for_databases(const StateDir& state) {
  return set_state_format(state, databases_format);
}

Result<std::vector<FileChange>> files_of_keys(const ClusterKeys& keys) {
  if (!is_cluster_id(keys.cluster_id))
    return fail(Errc::invalid_params,
                "cannot join: the cluster id that the coordinator sent is not 32 hexadecimal digits; check "
                "that both machines run the same release");
  auto gossip = gossip_file_of(keys.gossip_keys);
  if (!gossip) return fail(std::move(gossip.error()));
  const std::pair<std::string_view, std::string> problems[] = {
      {cluster_key_file, problem_with_keys(keys.cluster_key.reveal(), 1, 1)},
      {seed_file, problem_with_keys(keys.jwt_seed.reveal(), 1, 1)}};
  for (const auto& [name, problem] : problems)
    if (!problem.empty()) return fail(Errc::invalid_params, std::string(name) + ": " + problem);
  std::vector<FileChange> files;
  files.push_back({std::string(cluster_key_file), keys.cluster_key.clone()});
  files.push_back({std::string(gossip_file), *std::move(gossip)});
  files.push_back({std::string(seed_file), keys.jwt_seed.clone()});
  files.push_back({std::string(id_file), id_file_of(keys.cluster_id)});
  return files;
}

Result<void> write_jwt_seed(const StateDir& state, const Secret& seed) {
  if (const std::string problem = problem_with_keys(seed.reveal(), 1, 1); !problem.empty())
    return fail(Errc::invalid_params, std::string(seed_file) + ": " + problem);
  return state.write(seed_file, seed.reveal());
}

Result<std::vector<Secret>> read_gossip_keys(const StateDir& state) {
  return gossip_keys_of(state, state.read(gossip_file));
}

Result<FileChange> gossip_keys_file(const std::vector<Secret>& keys) {
  auto bytes = gossip_file_of(keys);
  if (!bytes) return fail(std::move(bytes.error()));
  return FileChange{std::string(gossip_file), *std::move(bytes)};
}

Result<void> write_gossip_keys(const StateDir& state, const std::vector<Secret>& keys) {
  const auto file = gossip_keys_file(keys);
  if (!file) return fail(file.error());
  return state.write(file->name, file->bytes->reveal());
}

Result<ClusterKeys> load_cluster_keys(const StateDir& state, Random& random) {
  if (auto finished = state.finish_changes(); !finished) return fail(std::move(finished.error()));
  // cluster.json is created last, and nodes/ after it, so their presence shows whether a file was lost.
  std::error_code ignored;
  const bool nodes_ran = std::filesystem::exists(state.path() / "nodes", ignored);
  auto id = read_cluster_id(state);
  if (!id) return fail(std::move(id.error()));
  if (id->empty() && nodes_ran) return missing_file(state, id_file);
  const Start start = id->empty() ? Start::first : Start::later;
  auto key = load_key(state, random, cluster_key_file, start);
  if (!key) return fail(std::move(key.error()));
  auto seed = load_key(state, random, seed_file, start);
  if (!seed) return fail(std::move(seed.error()));
  auto gossip = load_gossip_keys(state, random);
  if (!gossip) return fail(std::move(gossip.error()));
  if (start == Start::first) {
    for (const std::string_view permit : {format_permit_file, databases_permit_file})
      if (auto written = state.write(permit, ""); !written) return fail(std::move(written.error()));
    id = cluster_id_of(state, state.read_or_create(
                                  id_file, [&] { return id_file_of(hex(random_bytes(random, id_bytes))); }));
  }
  if (!id) return fail(std::move(id.error()));
  return ClusterKeys{*std::move(id), *std::move(key), *std::move(gossip), *std::move(seed)};
}

Result<Secret> read_jwt_seed(const StateDir& state) { return state.read(seed_file); }

FileChange new_jwt_seed_file(Random& random) { return {std::string(seed_file), random_key(random)}; }

}  // namespace p2p
