#include "leases/leases_feature.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include "base/files/file_io.hpp"
#include "base/files/read_text.hpp"
#include "feature/placements.hpp"
#include "host/process_fence.hpp"
#include "hosting/service_loader.hpp"
#include "leases/copy_search.hpp"
#include "leases/lease_link.hpp"

namespace p2p {
namespace {

/// A shorter wait for a lease is not reported, and a service that pauses for a shorter time keeps its lease.
constexpr std::chrono::seconds lease_grace{3};
constexpr std::chrono::seconds last_release_time{1}, longest_refusal_age{5};
constexpr const char* placed_elsewhere = "it is exclusive, and its copy is not placed on this node";

class LeasesFeature final : public Feature {
 public:
  explicit LeasesFeature(LeasesContext& node)
      : node_(node),
        server_(node),
        link_(node, server_),
        search_(node, [this](const std::string& folder) { return leases_.contains(folder); }) {
    node.loader.ask_lease = std::bind_front(&LeasesFeature::ask, this);
  }

  void tick() override {
    server_.follow_term();
    for (const auto& [folder, own] : leases_) keep(folder, own);
    std::erase_if(leases_, [this](const auto& each) {
      return !each.second->lock && each.second->holder.is_idle(ProcessFence::now()) && !stands_by(each.first);
    });
  }

  void finish(Job done) override {
    finished_ = std::move(done);
    tick();
    node_.loop.post_at(node_.clock.now() + last_release_time, [this] {
      if (finished_) std::exchange(finished_, {})();
    });
    finish_if_released();
  }

 private:
  struct OwnLease {
    LeaseHolder holder{ProcessFence::now()};
    std::shared_ptr<ProcessFence> fence;  // exists while `lock` is held
    UniqueFd lock;
    std::string lock_name, refusal;
    LeaseTime locked_at{}, used_at{}, answered_at{};
    bool has_ticked = false;
  };
  using OwnPtr = std::shared_ptr<OwnLease>;

  [[nodiscard]] bool is_placed(const std::string& folder) const {
    return node_.placements->has_number(folder) ? node_.placements->epoch(folder, node_.facts.node_id) > 0U
                                                : !node_.leadership.is_networked();
  }
  [[nodiscard]] bool stands_by(const std::string& folder) const {
    const ServiceSlot* const slot = node_.services.find_folder(folder);
    return slot != nullptr && slot->lease == ServiceSlot::Lease::elsewhere;
  }

  ServiceLoader::LeaseAnswer ask(const std::string& folder) {
    using enum ServiceSlot::Lease;
    const bool is_deployed = node_.placements->has_number(folder);
    if (!is_deployed && node_.leadership.is_networked())
      return {none,
              "in network mode, an exclusive service runs only where the coordinator has placed it; "
              "deploy it with `p2p_admin deploy FOLDER --copies 1 --replace`"};
    const OwnPtr own = leases_.try_emplace(folder, std::make_shared<OwnLease>()).first->second;
    if (!is_placed(folder)) return {elsewhere, placed_elsewhere};
    if (auto locked = lock(folder, own); !locked)
      return {is_deployed || locked.error().code() != Errc::conflict ? awaited : elsewhere,
              locked.error().message()};
    const LeaseTime now = own->used_at = ProcessFence::now();
    // In local mode a neighbour may have installed the folder, and this node reads its deployment with the next tick.
    if (!is_deployed && !own->has_ticked) return {awaited, ""};
    std::string why;
    if (node_.leadership.is_networked() && now + own->holder.renewal_interval() >= own->holder.deadline())
      why = now - own->answered_at < longest_refusal_age && !own->refusal.empty()
                ? own->refusal
                : "no writer responds; see `p2p_admin coordinators`";
    if (own->fence->is_empty()) {
      // The other nodes are asked while the lease is awaited, so that a dead one does not delay a failover.
      const OtherCopies::Verdict others = search_.look(folder);
      if (others.is_final) {
        search_.end(folder);
        return {.lease = none, .reason = others.obstacle, .may_pass = true};
      }
      if (why.empty()) why = others.obstacle;
    }
    if (!why.empty()) return {awaited, now - own->locked_at < lease_grace ? "" : why};
    search_.end(folder);
    return {.fence = own->fence};
  }

  /// In network mode, holding the same lock in the same boot proves that the previous node process has ended, so a node that
  /// has crashed gets its lease back at once.
  Result<void> lock(const std::string& folder, const OwnPtr& own) {
    if (own->lock) return {};
    const auto directory = node_.state.directory("leases");
    if (!directory) return fail(directory.error());
    const std::string path = *directory / (folder + ".lock");
    UniqueFd file(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
    struct stat facts{};
    if (!file || ::fstat(file.get(), &facts) != 0) return system_failure(path, "open");
    if (!lock_file(file.get(), {}))
      return errno != EWOULDBLOCK
                 ? system_failure(path, "lock")
                 : fail(Errc::conflict, "it is exclusive, and another node of this machine runs it");
    auto fence = ProcessFence::create();
    if (!fence) return fail(fence.error());
    const std::string boot = read_text("/proc/sys/kernel/random/boot_id").substr(0, 36);
    own->lock_name =
        fmt::format("{}:{}:{}", boot.empty() ? node_.facts.instance : boot, facts.st_dev, facts.st_ino);
    own->lock = std::move(file);
    own->fence = *std::move(fence);
    own->locked_at = own->used_at = ProcessFence::now();
    node_.leadership.is_networked() ? send(folder, own) : own->fence->set_deadline(LeaseTime::max());
    return {};
  }

  void keep(const std::string& folder, const OwnPtr& own) {
    own->has_ticked = true;
    const bool is_here = is_placed(folder);
    if (is_here && !node_.is_stopping && stands_by(folder) && lock(folder, own))
      node_.loader.force_load(folder);
    if (own->lock) keep_locked(folder, *own, is_here);
    if (node_.leadership.is_networked()) send(folder, own);
  }

  void keep_locked(const std::string& folder, OwnLease& own, bool is_here) {
    const LeaseTime now = ProcessFence::now();
    const bool is_used = own.fence.use_count() > 1;
    if (is_used) own.used_at = now;
    if (own.fence->take_interruption()) {
      node_.log.warn(
          "Leases",
          "{}: killed, because no writer has renewed its lease for {} s; it starts again when it gets one",
          folder, std::chrono::duration<double>(own.holder.length()).count());
      node_.loader.force_load(folder);
    }
    if (!is_here && is_used && !stands_by(folder)) node_.loader.stand_by(folder, placed_elsewhere);
    if (!own.fence->is_empty() || (is_here && !finished_ && now - own.used_at < lease_grace)) return;
    std::exchange(own.fence, {})->set_deadline({});
    own.lock = UniqueFd();
    search_.end(folder);
  }

  void send(const std::string& folder, const OwnPtr& own) {
    const LeaseTime sent = ProcessFence::now();
    const std::optional<LeaseRequest> next = own->holder.next(own->fence != nullptr, sent);
    if (!next) return;
    link_.send({folder, own->lock_name, *next}, own->holder.deadline(),
               [this, own, sent, request = *next](const LeaseGrant& grant, const std::string& refusal) {
                 own->answered_at = ProcessFence::now();
                 own->refusal = refusal;
                 own->holder.on_response(request, sent, grant, own->answered_at);
                 if (own->fence) own->fence->set_deadline(own->holder.deadline());
                 finish_if_released();
               });
  }

  void finish_if_released() {
    const auto is_idle = [](const auto& each) { return each.second->holder.is_idle(ProcessFence::now()); };
    if (finished_ && std::ranges::all_of(leases_, is_idle)) std::exchange(finished_, {})();
  }

  LeasesContext& node_;
  LeaseServer server_;
  LeaseLink link_;
  CopySearch search_;
  std::map<std::string, OwnPtr> leases_;
  Job finished_;
};

}  // namespace

Installed install_leases(LeasesContext& node) { return std::make_unique<LeasesFeature>(node); }

}  // namespace p2p
