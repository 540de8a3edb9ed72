#include "deploy/packages/package_replicas.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "base/threads/pool_job.hpp"
#include "deploy/changes/owner_checks.hpp"
#include "deploy/plans/new_settings.hpp"
#include "deploy/table/table_queries.hpp"

namespace p2p {
namespace {

/// {"package"} asks whether the coordinator has it. With "holder", which may be empty, it fetches the package first.
constexpr PeerRoute replica_route{.verb = "POST",
                                  .pattern = "/peer/packages",
                                  .scope = "admin:services",
                                  .timeout = std::chrono::seconds(150)};
constexpr std::chrono::seconds package_lookup_timeout{3};
/// A check looks for each file of a package. After a failure it also asks every other node, so the pause grows.
constexpr std::chrono::seconds replica_check_interval{60}, replica_retry_step{15}, longest_replica_retry{120};
constexpr std::chrono::minutes longest_replication_wait{1};

}  // namespace

struct PackageReplicas::Securing {
  std::string hash;
  Done done;
  std::size_t members = 0, lacking = 0, replicas = 0, failures = 0;
  bool is_replicating = false;
};

PackageReplicas::PackageReplicas(ClusterContext& node, PackageStore store, PackageFetches& fetches)
    : node_(node), store_(std::move(store)), fetches_(fetches) {
  node.peers.handle(replica_route,
                    [this](const PeerCall& call, NodeDone reply) { handle(call.body, std::move(reply)); });
}

void PackageReplicas::handle(const Value& request, NodeDone reply) {
  const Value &package = request["package"], &holder = request["holder"];
  if (!package.is_string() || !is_package_hash(package.as_string()))
    return reply(fail(Errc::invalid_request, "package: expected 64 hexadecimal digits"));
  if (!holder.is_string())
    return run_on_pool(
        node_.loop, alive_,
        [store = store_, hash = package.as_string()] {
          return Result<Value>(Value{{"complete", store.has(hash)}});
        },
        std::move(reply));
  fetches_.get(
      package.as_string(),
      [reply = std::move(reply)](const Result<void>& fetched) mutable {
        reply(fetched ? Result<Value>(Value{{"complete", true}}) : fail(fetched.error()));
      },
      holder.as_string());
}

void PackageReplicas::ask_all(const Value& request,
                              const std::function<void(const std::string&, const Result<Value>&)>& each) {
  const auto timeout = request["holder"].is_null() ? package_lookup_timeout : replica_route.timeout;
  for (const std::string& id : std::vector(node_.leadership.coordinators())) {
    NodeDone done = [id, each](const Result<Value>& response) { each(id, response); };
    id == node_.facts.node_id
        ? handle(request, std::move(done))
        : node_.peers.request(replica_route, {.node = id, .body = request, .timeout = timeout},
                              std::move(done));
  }
}

/// It first finds a coordinator that has the package, because a fetch from one that has just lost power would wait for long.
void PackageReplicas::secure(const std::string& hash, Done done) {
  checks_.erase(hash);  // it may have been uploaded again
  if (!node_.leadership.store().is_shared()) return done({});
  const auto securing =
      std::make_shared<Securing>(hash, std::move(done), node_.leadership.coordinators().size());
  ask_all({{"package", hash}}, [this, securing](const std::string& node, const Result<Value>& response) {
    const bool has_it = response && (*response)["complete"] == Value(true);
    if ((has_it || ++securing->lacking == securing->members) &&
        !std::exchange(securing->is_replicating, true))
      replicate(securing, has_it ? node : "");
  });
}

void PackageReplicas::secure_large(const std::string& hash, Done done) {
  const auto once = [waiting = std::make_shared<Done>(std::move(done))](const Result<void>& result) {
    if (Done first = std::exchange(*waiting, nullptr)) first(result);
  };
  node_.loop.post_at(node_.clock.now() + longest_replication_wait, [once, alive = std::weak_ptr(alive_)] {
    if (alive.expired()) return;
    once(fail(Errc::unavailable,
              "package: it is still being copied to the coordinators, so nothing was deployed yet; repeat "
              "the request",
              Value{{"reason", "copying"}}));
  });
  secure(hash, [this, hash, once](const Result<void>& secured) {
    if (!secured) return once(secured);
    fetches_.get(hash, once);
  });
}

void PackageReplicas::replicate(const std::shared_ptr<Securing>& securing, const std::string& holder) {
  ask_all({{"package", securing->hash}, {"holder", holder}}, [securing](const std::string& node,
                                                                        const Result<Value>& response) {
    const std::size_t needed = securing->members / 2 + 1;
    if (response && ++securing->replicas == needed) securing->done({});
    if (response || ++securing->failures != securing->members - needed + 1) return;
    securing->done(fail(Errc::unavailable,
                        fmt::format("nothing was deployed, because the package could not be copied to {} of "
                                    "the {} coordinators ({}: {})",
                                    needed, securing->members, node, response.error().message()),
                        Value{{"hint", "check the coordinators with 'p2p_admin status', and deploy again"}}));
  });
}

void PackageReplicas::read_settings(const std::string& hash, bool may_fetch,
                                    std::move_only_function<void(const Result<Settings>&)> done) {
  auto read = [this, hash, done = std::move(done)](const Result<void>& fetched) mutable {
    if (!fetched) return done(fail(fetched.error()));
    const auto work = [store = store_, hash]() -> Result<Settings> {
      const Result<ArchiveFile> archive = store.load(hash);
      if (!archive) return fail(archive.error());
      const std::string text = packaged_service_toml(*archive);
      Settings settings{new_settings_in(*archive), program_facts_in(*archive), variables_of(text),
                        obstacle_to_owner_in(text), text};
      if (auto checked = check_service_toml_size(*archive); !checked) settings.text = fail(checked.error());
      return settings;
    };
    run_on_pool(node_.loop, alive_, work, std::move(done));
  };
  may_fetch ? fetches_.get(hash, std::move(read)) : read({});
}

void PackageReplicas::keep(const std::vector<std::string>& hashes) {
  const std::set<std::string> needed(hashes.begin(), hashes.end());
  std::erase_if(checks_, [&needed](const auto& each) { return !needed.contains(each.first); });
  for (const std::string& hash : needed) {
    Check& check = checks_[hash];
    if (check.next > node_.clock.now()) continue;
    check.next = Instant::max();
    fetches_.get(hash, [this, hash](const Result<void>& fetched) { note_check(hash, fetched); });
  }
}

void PackageReplicas::note_check(const std::string& hash, const Result<void>& fetched) {
  const auto found = checks_.find(hash);
  if (found == checks_.end()) return;
  Check& check = found->second;
  if (fetched) {
    check = {.next = node_.clock.now() + replica_check_interval};
    return;
  }
  const bool was_lost = check.is_lost();
  const auto failures = static_cast<std::chrono::seconds::rep>(++check.failures);
  check.next = node_.clock.now() + std::min(failures * replica_retry_step, longest_replica_retry);
  check.error = fetched.error().message();
  if (check.is_lost() && !was_lost)
    node_.log.warn("Deploy", "this coordinator has no complete copy of {}", check.error);
}

void PackageReplicas::add_problems(const DeploymentTable& table, std::vector<FeatureProblem>& all) const {
  if (std::ranges::none_of(checks_, [](const auto& each) { return each.second.is_lost(); })) return;
  for (const auto& [service, package] : deployed_versions(table))
    if (const auto check = checks_.find(package); check != checks_.end() && check->second.is_lost())
      all.push_back(make_problem(ProblemCode::package_lost,
                                 {service, std::string(short_hash(package)), check->second.error}));
}

}  // namespace p2p
