#include "etcd/etcd_space.hpp"

#include <p2p/detail/base64.hpp>

namespace p2p {
namespace {

/// A member serves nothing while it rewrites its file.
constexpr std::chrono::seconds reclaim_interval{10}, reclaim_timeout{30};

}  // namespace

void EtcdSpace::compact(const EtcdStatus& status) {
  if (schedule_.begin(status))
    client_.request("kv/compaction", Value{{"revision", std::to_string(status.revision)}},
                    EtcdClient::write_timeout,
                    [](const Result<Value>&) {});  // the next one makes up for a failure
}

void EtcdSpace::reclaim(const EtcdStatus& status, Instant now) {
  if (now < reclaim_at_) return;
  reclaim_at_ = now + reclaim_interval;
  client_.request("kv/compaction", Value{{"revision", std::to_string(status.revision)}, {"physical", true}},
                  reclaim_timeout, [this](const Result<Value>&) {  // it fails if another member was first
                    client_.request("maintenance/defragment", Value::object(), reclaim_timeout,
                                    [this](const Result<Value>& shrunk) {
                                      if (shrunk) end_alarms();
                                    });
                  });
}

void EtcdSpace::pad_log(std::size_t bytes_of_change) {
  constexpr std::size_t average_bytes = std::size_t{24} << 10;
  for (std::size_t i = 0; i < bytes_of_change / average_bytes; ++i)
    client_.request_repeatable("kv/deleterange", Value{{"key", detail::to_base64("padding")}},
                               EtcdClient::write_timeout, [](const Result<Value>&) {});
}

/// Also those of other members, which may be off. One that is still full raises its alarm again with the next change.
void EtcdSpace::end_alarms() {
  client_.request("maintenance/alarm", Value{{"action", "GET"}}, EtcdClient::write_timeout,
                  [this](const Result<Value>& list) {
                    for (std::size_t i = 0; list && i < (*list)["alarms"].size(); ++i)
                      if (Value alarm = (*list)["alarms"][i]; alarm["alarm"] == Value(no_space_alarm))
                        client_.request("maintenance/alarm", alarm.set("action", "DEACTIVATE"),
                                        EtcdClient::write_timeout, [](const Result<Value>&) {});
                  });
}

}  // namespace p2p
