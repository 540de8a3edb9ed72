// EtcdStore: replaces a writer that the others reject. etcd's connections stay open, so a coordinator can remain its leader
// although nobody can pass a change to it, for example after its clock has jumped. Each of the others therefore checks the
// writer with a new connection, and stores its objection in etcd, which is the one path that is known to work.
#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/files/disk_wait.hpp"
#include "etcd/etcd_store.hpp"
#include "etcd/writer_key.hpp"
#include "net/http_client/http_client_connection.hpp"
#include "net/http_client/server_clock.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds writer_check_interval{3}, pause_between_handovers{15};
constexpr std::chrono::minutes pause_after_stall{1};
constexpr int failed_checks_to_object = 2;
/// The writer dates certificates and tokens.
constexpr std::chrono::minutes max_writer_clock_offset{5};

std::string fault_of_writer(const Result<HttpFetchResponse>& response, WallTime now) {
  if (!response) return response.error().message();
  const auto time = parse_http_date(HttpResponseHead{response->status, response->fields}.field("date"));
  if (!time || std::chrono::abs(*time - now) <= max_writer_clock_offset) return {};
  return fmt::format("their clocks differ by more than {} minutes", max_writer_clock_offset.count());
}

}  // namespace

void EtcdStore::check_writer() {
  if (check_.term != stored_term_) check_ = {.term = stored_term_, .next_at = now() + writer_check_interval};
  if (now() < check_.next_at || writer().empty() || writer() == self()) return;
  check_.next_at = now() + writer_check_interval;
  send_to(writer(), {.target = "/livez", .timeout = writer_check_interval},
          [this, member = std::weak_ptr(member_),
           term = stored_term_](const Result<HttpFetchResponse>& response) {
            if (member.expired() || term != stored_term_) return;
            check_.fault = fault_of_writer(response, parts_.loop.clock().wall());
            check_.failures =
                check_.fault.empty() ? 0 : std::min(check_.failures + 1, failed_checks_to_object);
            const bool objects = check_.failures == failed_checks_to_object;
            if (objects != (std::ranges::count(objectors_, self()) > 0))
              member_->client().request("kv/put", objection_of(self(), objects ? term : ""),
                                        EtcdClient::write_timeout,
                                        [](const Result<Value>&) {});  // the next check tries again
          });
}

std::string EtcdStore::objection() const {
  if (!has_majority_ || check_.term != stored_term_ || check_.failures < failed_checks_to_object) return {};
  return fmt::format("{} rejects the writer {} ({}); check their clocks and the network between them", self(),
                     writer(), check_.fault);
}

/// A writer with a stalled or failing disk objects to itself. It does not step down, since leases need a writer even if all disks fail.
void EtcdStore::yield_to_objectors() {
  if (now() >= yield_at_ && (!check_disk_responds() || !can_save_entries())) {
    std::vector<std::string> others = voters();
    std::erase_if(others, [this](const std::string& node) { return node == self() || !reaches(node); });
    if (others.empty()) return;
    yield_at_ = now() + pause_after_stall;
    parts_.log.warn("Store", "this node hands over, because {}",
                    can_save_entries() ? "its disk is stalled" : "it cannot save the store of a service");
    return member_->transfer_to(others[parts_.random.next() % others.size()]);
  }
  if (now() < yield_at_ || !is_writer_rejected(voters(), objectors_)) return;
  yield_at_ = now() + pause_between_handovers;
  parts_.log.warn(
      "Store", "this node hands over, because {} reject it as the writer; check its clock and its firewall",
      fmt::join(objectors_, " and "));
  member_->transfer_to(objectors_[parts_.random.next() % objectors_.size()]);
}

}  // namespace p2p
