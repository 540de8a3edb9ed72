// TitleRoutes: the routes of /cluster/title. The title is a row of the coordinators' NotifyTable. A worker asks a coordinator
// for it, and repeats the last response while none responds.
//
// Threads: the main loop. Lifetime: the constructor's arguments outlive it.
#pragma once

#include "feature/feature.hpp"
#include "fleet/coordinator_table.hpp"
#include "notify/notify_table.hpp"
#include "service_layer/change_route.hpp"

namespace p2p {

class TitleRoutes {
 public:
  TitleRoutes(ClusterContext& node, CoordinatorTable<NotifyTable>& table, const TableSpec& spec);
  TitleRoutes(const TitleRoutes&) = delete;
  TitleRoutes& operator=(const TitleRoutes&) = delete;
  ~TitleRoutes() = default;

 private:
  using Done = std::move_only_function<void(const Result<ClusterTitle>&)>;

  [[nodiscard]] Result<ClusterTitle> stored();
  void read(Done done);
  template <class In>
  void change(const RouteChange<In, ChangedTitle>& change, const TitleRequest& request);

  ClusterContext& node_;
  CoordinatorTable<NotifyTable>& table_;
  const TableSpec& spec_;
  std::optional<ClusterTitle> last_heard_;  // on a worker
};

}  // namespace p2p
