#include "testing/cluster/sim_etcd.hpp"

#include <algorithm>

namespace p2p::sim {

using namespace std::chrono_literals;

namespace {

std::unexpected<Error> etcd_timeout() { return fail(Errc::unavailable, "etcd did not respond in time"); }

}  // namespace

class SimEtcd::Member final : public EtcdMember, public EtcdClient {
 public:
  Member(SimEtcd& etcd, Group& group, std::string node, SimLoop& loop)
      : etcd_(etcd), group_(group), node_(std::move(node)), loop_(loop) {
    group.running.insert(node_);
    for (const std::string& id : group.members)
      listed_.push_back({.id = id, .node = id, .has_started = true});
  }
  Member(const Member&) = delete;
  Member& operator=(const Member&) = delete;
  ~Member() override { group_.running.erase(node_); }

  void refresh(std::move_only_function<void(bool is_up)> done) override {
    loop_.post_after(1ms, [this, alive = std::weak_ptr(waiting_), done = std::move(done)]() mutable {
      if (alive.expired()) return;
      status_ = {.is_leader = etcd_.leader_of(group_) == node_,
                 .version = "3.4.23",
                 .revision = group_.keys.revision()};
      done(is_running());
    });
  }
  void stop() override {
    if (etcd_.leader_of(group_) == node_) hand_over({});
    group_.running.erase(node_);
  }
  [[nodiscard]] bool is_running() const override { return group_.running.contains(node_); }
  [[nodiscard]] std::string problem() const override { return {}; }
  void mark_working() override {}

  [[nodiscard]] EtcdClient& client() override { return *this; }
  [[nodiscard]] EtcdSpace& space() override { return space_; }
  void accept(const PeerCall& /*call*/, Accepted reply) override { reply(not_simulated()); }
  [[nodiscard]] bool reaches(const std::string& node) const override {
    return node != node_ && etcd_.reaches(group_, node_, node);
  }
  [[nodiscard]] const EtcdStatus& status() const override { return status_; }
  [[nodiscard]] const std::vector<ListedMember>& listed() const override { return listed_; }
  [[nodiscard]] bool votes(const std::string& node) const override {
    return etcd_.reaches(group_, node_, node);
  }

  bool hand_over(const std::string& node) override {
    const auto next = std::ranges::find_if(
        group_.members, [&](const std::string& id) { return (node.empty() || id == node) && reaches(id); });
    if (next == group_.members.end()) return false;
    if (group_.leader == node_) group_.leader = *next;
    return true;
  }
  void transfer_to(const std::string& node) override { hand_over(node); }
  void update_members() override {}
  void admit(const std::string& /*node*/, NodeDone done) override { done(not_simulated()); }

  void request(std::string_view path, const Value& body, std::chrono::milliseconds timeout,
               NodeDone done) override {
    send({node_, std::string(path), body, loop_.clock().now() + timeout}, std::move(done));
  }
  void request_repeatable(std::string_view path, const Value& body, std::chrono::milliseconds timeout,
                          NodeDone done) override {
    send({node_, std::string(path), body, loop_.clock().now() + timeout, true}, std::move(done));
  }
  /// No time passes during it, also if it times out.
  [[nodiscard]] Result<Value> request_now(std::string_view path, const Value& body,
                                          std::chrono::milliseconds timeout) const override {
    if (!etcd_.reaches_leader(group_, node_)) return etcd_timeout();
    const auto response =
        etcd_.deliver(group_, {node_, std::string(path), body, loop_.clock().now() + timeout});
    return response ? *response : etcd_timeout();
  }

 private:
  using Waiting = std::map<std::uint64_t, NodeDone>;

  static std::unexpected<Error> not_simulated() {
    return fail(Errc::unavailable, "the members of the simulated etcd send no requests to each other");
  }

  /// The response or the timeout ends the request, whichever reaches the node's loop first.
  void send(Request request, NodeDone done) {
    waiting_->emplace(++last_request_, std::move(done));
    const auto end = [weak = std::weak_ptr(waiting_), number = last_request_](Result<Value> response) {
      if (weak.expired()) return;
      auto found = weak.lock()->extract(number);
      if (found) found.mapped()(std::move(response));
    };
    loop_.post_at(request.deadline, [end] { end(etcd_timeout()); });
    request.respond = [&loop = loop_, weak = std::weak_ptr(waiting_), end](Result<Value> response) {
      if (!weak.expired()) loop.post_after(1ms, [end, response = std::move(response)] { end(response); });
    };
    etcd_.world_.post_after(
        etcd_.dice_.between(1ms, 10ms),
        [&etcd = etcd_, &group = group_, sent = std::move(request)] { etcd.deliver_when_led(group, sent); });
  }

  SimEtcd& etcd_;
  Group& group_;
  const std::string node_;
  SimLoop& loop_;
  EtcdSpace space_{*this};
  EtcdStatus status_;
  std::vector<ListedMember> listed_;
  const std::shared_ptr<Waiting> waiting_ = std::make_shared<Waiting>();
  std::uint64_t last_request_ = 0;
};

class SimEtcd::Host final : public EtcdHost {
 public:
  Host(SimEtcd& etcd, std::string node, SimLoop& loop) : etcd_(etcd), node_(std::move(node)), loop_(loop) {}

  void remove_others(const std::string& /*group*/) override {}
  [[nodiscard]] Result<std::shared_ptr<EtcdMember>> make_member(const StoreGroup& group) override {
    Group& shared = etcd_.groups_.try_emplace(group.id, Group{group.members}).first->second;
    return std::make_shared<Member>(etcd_, shared, node_, loop_);
  }
  [[nodiscard]] std::string program() const override { return {}; }
  /// Only for the check whether the writer responds.
  HttpFetch send_to(const std::string& node, HttpFetchRequest request, HttpFetchCallback done) override {
    if (etcd_.connects_(node_, node))
      loop_.post_after(2ms, [done = std::move(done)]() mutable { done(HttpFetchResponse{200, {}}); });
    else
      loop_.post_after(request.timeout,
                       [done = std::move(done)]() mutable { done(fail(Errc::timeout, "no response")); });
    return {};
  }

 private:
  SimEtcd& etcd_;
  const std::string node_;
  SimLoop& loop_;
};

std::unique_ptr<EtcdHost> SimEtcd::make_host(const std::string& node, SimLoop& loop) {
  return std::make_unique<Host>(*this, node, loop);
}

bool SimEtcd::reaches(const Group& group, const std::string& from, const std::string& to) const {
  return group.running.contains(from) && group.running.contains(to) && connects_(from, to);
}

bool SimEtcd::has_majority(const Group& group, const std::string& node) const {
  std::size_t votes = 0;
  for (const std::string& other : group.members)
    if (reaches(group, node, other)) ++votes;
  return 2 * votes > group.members.size();
}

const std::string& SimEtcd::leader_of(Group& group) {
  const Instant now = world_.clock().now();
  if (!group.leader.empty() && !has_majority(group, group.leader)) {
    group.leader.clear();
    group.election_ends = now + dice_.between(1s, 2s);
  }
  if (!group.leader.empty() || now < group.election_ends) return group.leader;
  std::vector<std::string> candidates;
  for (const std::string& node : group.members)
    if (has_majority(group, node)) candidates.push_back(node);
  if (!candidates.empty()) group.leader = dice_.pick(candidates);
  return group.leader;
}

bool SimEtcd::reaches_leader(Group& group, const std::string& node) {
  return reaches(group, node, leader_of(group));
}

void SimEtcd::deliver_when_led(Group& group, const Request& request) {
  constexpr std::chrono::milliseconds pause{250};
  if (reaches_leader(group, request.node)) {
    if (auto response = deliver(group, request)) request.respond(*std::move(response));
  } else if (world_.clock().now() < request.deadline) {
    world_.post_after(pause, [this, &group, request] { deliver_when_led(group, request); });
  }
}

std::optional<Result<Value>> SimEtcd::deliver(Group& group, const Request& request) {
  constexpr std::size_t transactions_per_fault = 40;
  if (!has_faults || request.path != "kv/txn" || !dice_.one_in(transactions_per_fault))
    return group.keys.answer(request.path, request.body);

  if (dice_.one_in(2)) {
    history_.count("etcd applied a transaction after its timeout");
    world_.post_at(request.deadline + dice_.between(0s, 3s),
                   [&group, request] { (void)group.keys.answer(request.path, request.body); });
    return std::nullopt;
  }
  (void)group.keys.answer(request.path, request.body);
  if (request.may_arrive_twice && dice_.one_in(2)) {
    history_.count("etcd got a transaction twice");
    return group.keys.answer(request.path, request.body);
  }
  history_.count("etcd's response was lost");
  return std::nullopt;
}

}  // namespace p2p::sim
