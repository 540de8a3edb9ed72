#include "notify/title_routes.hpp"

#include "fleet/table_preview.hpp"
#include "model/definition_digest.hpp"
#include "service_layer/dry_run.hpp"

namespace p2p {
namespace {

/// Its timeout is short, because a person waits for the question that begins with the title.
constexpr PeerRoute peer_title_route{
    .verb = "GET", .pattern = "/peer/title", .timeout = std::chrono::seconds(2), .keeps_connection = true};

}  // namespace

Result<ClusterTitle> TitleRoutes::stored() {
  const Result<const NotifyTable*> table = table_.read();
  if (!table) return fail(table.error());
  return (*table)->title();
}

void TitleRoutes::read(Done done) {
  if (node_.leadership.signer().may_sign()) return done(stored());
  node_.leadership.forward_to_leader(
      peer_title_route, {}, [this, done = std::move(done)](const Result<Value>& response) mutable {
        if (response) last_heard_ = readable_part<ClusterTitle>(*response);
        if (last_heard_) return done(*last_heard_);
        done(fail(Errc::unavailable,
                  "the cluster's title is kept by the coordinators: " + response.error().message()));
      });
}

template <class In>
void TitleRoutes::change(const RouteChange<In, ChangedTitle>& change, const TitleRequest& request) {
  if (const Result<ClusterTitle> known = stored(); !known) return change.done(fail(known.error()));
  const auto differences = std::make_shared<Differences>();
  const auto changed = std::make_shared<ChangedTitle>();
  const auto edit = [&](NotifyTable& table) -> Result<void> {
    const ClusterTitle before = table.title();
    if (auto same = check_match(change.call().query.get("if_match"), before.digest(), "the title"); !same)
      return same;
    changed->now = request.applied_to(before);
    table.set_title(changed->now);
    *differences = {};
    differences->compare("cluster", to_response(before), to_response(changed->now));
    return {};
  };
  if (change.call().is_dry_run) {
    const Result<NotifyTable> next = preview_edit(table_, spec_, edit);
    return next ? finishing(change, differences)(*changed) : change.done(fail(next.error()));
  }
  table_.propose(edit, [change, changed, differences](const Result<Confirmations>& others) {
    if (!others) return change.done(fail(others.error()));
    differences->record_in(change.call().event.params);
    changed->unreachable = others->unreachable;
    change.done(*changed);
  });
}

TitleRoutes::TitleRoutes(ClusterContext& node, CoordinatorTable<NotifyTable>& table, const TableSpec& spec)
    : node_(node), table_(table), spec_(spec) {
  node.peers.handle(peer_title_route, [this](const PeerCall&, NodeDone reply) {
    const Result<ClusterTitle> title = stored();
    reply(title ? Result<Value>(to_response(*title)) : fail(title.error()));
  });
  const auto show = [this](ApiContext& api, const Request& request, HttpExchange& exchange) {
    if (parse_query(api, request, exchange)) read(document_responder<ClusterTitle>(api, request, exchange));
  };
  const auto set = [this](const RouteChange<TitleRequest, ChangedTitle>& asked) {
    change(asked, asked.body());
  };
  const auto clear = [this](const RouteChange<NoBody, ChangedTitle>& asked) { change(asked, {"", ""}); };
  const std::vector errors{Errc::conflict, Errc::unavailable};
  // clang-format off
  node.add_routes({
      {.verb = "GET", .pattern = "/cluster/title", .handler = show, .policy = policies::read_cluster,
       .doc = {.id = "getTitle", .tag = "Cluster", .summary = "Show the cluster's title and accent colour",
               .description = "A worker asks a coordinator. While none responds, it repeats the last response, if it has one.",
               .response_type = &ClusterTitle::document, .errors = {Errc::unavailable}}},
      change_route<TitleRequest, ChangedTitle>(
        {.verb = "POST", .pattern = "/cluster/title", .policy = policies::manage_nodes, .query = {"dry_run", "if_match"}, .needs_writer = true,
         .doc = {.id = "setTitle", .tag = "Cluster", .summary = "Set the cluster's title or accent colour",
                 .description = "A member that is left out keeps its value.",
                 .example = R"({"title": "production", "color": "red"})", .errors = errors}},
        "title.set", set),
      change_route<NoBody, ChangedTitle>(
        {.verb = "DELETE", .pattern = "/cluster/title", .policy = policies::manage_nodes, .query = {"dry_run", "if_match"}, .needs_writer = true,
         .doc = {.id = "clearTitle", .tag = "Cluster", .summary = "Remove the cluster's title and accent colour", .errors = errors}},
        "title.clear", clear),
  });
  // clang-format on
}

}  // namespace p2p
