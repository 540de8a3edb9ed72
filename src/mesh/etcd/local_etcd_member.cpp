#include "etcd/local_etcd_member.hpp"

#include <algorithm>
#include <utility>

#include "base/json/json.hpp"
#include "state/node_id.hpp"

namespace p2p {

LocalEtcdMember::LocalEtcdMember(Parts parts, const StoreGroup& group, EtcdFolder folder)
    : parts_(std::move(parts)),
      group_(group),
      folder_(std::move(folder)),
      client_(parts_.loop, folder_.path_of(EtcdFolder::client_socket)),
      transport_(parts_.loop, parts_.channels, folder_, group.id, parts_.address_of),
      process_(parts_.loop, parts_.log, folder_, parts_.peers.self(), parts_.search_path) {}

void LocalEtcdMember::refresh(std::move_only_function<void(bool)> done) {
  keep_running();
  client_.request("maintenance/status", Value::object(), EtcdClient::read_timeout,
                  [this, done = std::move(done)](const Result<Value>& status) mutable {
                    status_ = status ? read_etcd_status(*status) : EtcdStatus();
                    if (!status) return done(false);
                    client_.request("cluster/member/list", Value::object(), EtcdClient::read_timeout,
                                    [this, done = std::move(done)](const Result<Value>& list) mutable {
                                      if (list) listed_ = read_etcd_members(*list);
                                      done(list.has_value());
                                    });
                  });
}

void LocalEtcdMember::mark_working() {
  process_.mark_working();
  problem_.clear();
  refusal_.clear();
}

bool LocalEtcdMember::votes(const std::string& node) const {
  const auto member = std::ranges::find(listed_, node, &ListedMember::node);
  return member != listed_.end() && member->has_vote() &&
         (node == parts_.peers.self() ? process_.is_running() : transport_.reaches(node));
}

// ---------------------------------------------------------------- starting

void LocalEtcdMember::keep_running() {
  std::vector<std::string> others = group_.members;
  std::erase(others, parts_.peers.self());
  if (auto listens = transport_.set_members(others); !listens)
    problem_ = "etcd cannot be connected to the other coordinators: " + listens.error().message();
  if (is_requesting_ || !process_.may_start()) return;
  if (group_.is_active && (!folder_.has_data() || process_.has_damaged_data())) return request_admission();
  process_.start(group_.members, !group_.is_active);
}

/// Only the writer admits, and without etcd this node may not know which one that is, so they are asked in turn.
void LocalEtcdMember::request_admission() {
  const std::string& node = group_.members[admission_requests_++ % group_.members.size()];
  const std::optional<ServerAddress> address =
      node == parts_.peers.self() ? std::nullopt : parts_.address_of(node);
  if (!address) return take_admission(fail(Errc::node_unreachable, node));
  is_requesting_ = true;
  parts_.peers.request_at(*address, admission_route,
                          {.body = {{"group", group_.id}, {"etcd_version", process_.version()}}},
                          [this, alive = std::weak_ptr(alive_)](const Result<HttpFetchResponse>& response) {
                            if (alive.expired()) return;
                            is_requesting_ = false;
                            take_admission(response);
                          });
}

/// Files that may be damaged are kept, and tried again, until a majority has admitted this node anew.
void LocalEtcdMember::take_admission(const Result<HttpFetchResponse>& response) {
  const Value reply =
      response && response->status == 200 ? json::parse(response->body).value_or(Value()) : Value();
  if (!reply.is_null()) refusal_ = reply["refused"].is_string() ? reply["refused"].as_string() : "";
  const Value& rows = reply["members"];
  std::vector<std::string> members;
  for (std::size_t i = 0; i < rows.size(); ++i)
    if (rows[i].is_string() && is_node_id(rows[i].as_string())) members.push_back(rows[i].as_string());
  if (members.empty()) {
    if (folder_.has_data()) return process_.start(group_.members, false);
    problem_ =
        "etcd has no data on this node, and can get it only from a majority of the other coordinators; check "
        "that they run";
    return;
  }
  parts_.log.info("Store", "etcd on this node fetches its data from the other coordinators");
  process_.erase_data();
  process_.start(members, false);
}

// ---------------------------------------------------------------- on the leader

bool LocalEtcdMember::hand_over(const std::string& node) {
  const auto next = std::ranges::find_if(listed_, [&](const ListedMember& member) {
    return member.node != parts_.peers.self() && (node.empty() || member.node == node) && votes(member.node);
  });
  if (next == listed_.end()) return false;
  transfer_to(next->node);
  return true;
}

void LocalEtcdMember::transfer_to(const std::string& node) {
  if (const auto next = std::ranges::find(listed_, node, &ListedMember::node); next != listed_.end())
    change("maintenance/transfer-leadership", Value{{"targetID", next->id}});
}

void LocalEtcdMember::update_members() {
  if (const auto next = next_member_change(listed_, group_.members))
    change(next->path, Value{{"ID", next->id}});
}

/// One at a time. What fails is tried again after the next `refresh`.
void LocalEtcdMember::change(std::string_view path, const Value& body) {
  if (std::exchange(is_changing_, true)) return;
  client_.request(path, body, EtcdClient::write_timeout,
                  [this, what = std::string(path)](const Result<Value>& response) {
                    is_changing_ = false;
                    if (!response)
                      parts_.log.debug("Store", "etcd has refused {}: {}", what, response.error().message());
                  });
}

void LocalEtcdMember::admit(const std::string& node, NodeDone done) {
  client_.request("cluster/member/list", Value::object(), EtcdClient::read_timeout,
                  [this, node, done = std::move(done)](const Result<Value>& list) mutable {
                    list ? admit_among(read_etcd_members(*list), node, std::move(done)) : done(list);
                  });
}

void LocalEtcdMember::admit_among(const std::vector<ListedMember>& members, const std::string& node,
                                  NodeDone done) {
  const auto is_connected = [this](const std::string& other) { return transport_.reaches(other); };
  if (const ListedMember* const obsolete = obstacle_to_admission(members, node, is_connected))
    return client_.request("cluster/member/remove", Value{{"ID", obsolete->id}}, EtcdClient::write_timeout,
                           [this, node, done = std::move(done)](const Result<Value>& rest) mutable {
                             rest ? admit_among(read_etcd_members(*rest), node, std::move(done)) : done(rest);
                           });
  const Value learner{{"peerURLs", Value::array({EtcdFolder::url_of(EtcdFolder::member_socket(node))})},
                      {"isLearner", true}};
  client_.request("cluster/member/add", learner, EtcdClient::write_timeout,
                  [done = std::move(done)](const Result<Value>& added) mutable {
                    if (!added) return done(added);
                    Value nodes = Value::array();
                    for (const ListedMember& member : read_etcd_members(*added)) nodes.push_back(member.node);
                    done(Value{{"members", std::move(nodes)}});
                  });
}

}  // namespace p2p
