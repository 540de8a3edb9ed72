#include "deploy/packages/package_replicas.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/threads/pool_job.hpp"
#include "deploy/plans/new_settings.hpp"

namespace p2p {
namespace {

/// {"package"} asks whether the coordinator has it. With "holder", which may be empty, it fetches the package first.
constexpr PeerRoute replica_route{.verb = "POST",
                                  .pattern = "/peer/packages",
                                  .scope = "admin:services",
                                  .timeout = std::chrono::seconds(150)};
constexpr std::chrono::seconds package_lookup_timeout{3};
constexpr std::chrono::seconds replica_start_time{60}, replica_start_interval{15};
constexpr std::chrono::minutes replica_check_interval{10}, longest_replication_wait{1};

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
      return Settings{new_settings_in(*archive), program_facts_in(*archive), settings_warnings_in(*archive),
                      variables_of(packaged_service_toml(*archive))};
    };
    run_on_pool(node_.loop, alive_, work, std::move(done));
  };
  may_fetch ? fetches_.get(hash, std::move(read)) : read({});
}

void PackageReplicas::keep(const std::vector<std::string>& hashes) {
  const Instant now = node_.clock.now();
  std::erase_if(check_at_, [&](const auto& each) {
    if (each.second > now) return false;
    if (std::ranges::count(hashes, each.first) == 0) was_here_.erase(each.first);
    return true;
  });
  for (const std::string& hash : hashes)
    if (check_at_.emplace(hash, now + replica_check_interval).second)
      fetches_.get(hash, [this, hash](const Result<void>& fetched) {
        if (fetched) {
          was_here_.insert(hash);
          return;
        }
        // Just after a start, the nodes that have it may not be known yet.
        if (const Instant now = node_.clock.now(); now < started_at_ + replica_start_time)
          check_at_[hash] = now + replica_start_interval;
        if (was_here_.erase(hash) > 0) {
          node_.log.warn("Deploy", "this coordinator has lost a package, so check its disk: {}",
                         fetched.error().message());
        } else {
          node_.log.debug("Deploy", "this coordinator has no copy of {}", fetched.error().message());
        }
      });
}

}  // namespace p2p
