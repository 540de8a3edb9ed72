#include "endpoints/endpoint_routes.hpp"

#include "endpoints/endpoint_formats.hpp"
#include "model/documents/fields.hpp"
#include "service_layer/change_route.hpp"

namespace p2p {
namespace {

struct EndpointRow {
  std::string service{}, node{}, protocol{};
  std::optional<std::string> address{}, note{};
  std::optional<std::uint16_t> port{}, relay{};
  bool is_listed = false;
  static const DocumentType document;
};
constexpr std::array endpoint_row_fields{
    field<&EndpointRow::service>("service"),
    field<&EndpointRow::node>("node"),
    field<&EndpointRow::address>("address"),
    field<&EndpointRow::port>("port"),
    field<&EndpointRow::protocol>("protocol").one_of("http|tcp"),
    field<&EndpointRow::relay>("relay", "Its port at 127.0.0.1 on machines that run the service `relay`"),
    field<&EndpointRow::is_listed>("listed", "Whether proxies send it requests"),
    field<&EndpointRow::note>("note", "Why it is or is not listed; null for a healthy, listed copy")};
constinit const DocumentType EndpointRow::document = document_type<EndpointRow>(endpoint_row_fields);

struct EndpointPage {
  std::vector<EndpointRow> endpoints{};
  std::optional<std::string> text{};
  static const DocumentType document;
};
constexpr std::array endpoint_page_fields{
    field<&EndpointPage::endpoints>("endpoints"),
    field<&EndpointPage::text>("text", "The file in the requested `format`").omit_empty()};
constinit const DocumentType EndpointPage::document =
    document_type<EndpointPage>(endpoint_page_fields, {.response_name = "EndpointList"});

std::optional<std::string> endpoint_note(EndpointState state) {
  using enum EndpointState;
  switch (state) {
    case healthy: break;
    case restarting: return "its node is restarting";
    case remembered: return "from the last list; its node has not reported yet";
    case last_resort: return "drained, unhealthy or unreachable, but no copy is better";
    case drained: return "its node is drained";
    case unhealthy: return "it fails its check";
    case unreachable: return "its node is unreachable";
    case node_down: return "its node is down";
    case not_ready: return "it is starting, stopped or has failed";
    case not_selected: return "it is not deployed to this node";
    case dials_out: return "its node dials out, so proxies cannot reach it";
    case bad_address: return "its node has no routable address; set node.advertise";
  }
  return std::nullopt;
}

std::vector<EndpointRow> endpoint_rows(const EndpointList& list) {
  std::vector<EndpointRow> rows;
  for (const auto& [name, service] : list.services)
    for (const auto& [node, copy] : service.copies) {
      EndpointRow& row = rows.emplace_back(name, node, service.is_http ? "http" : "tcp");
      row.is_listed = copy.is_listed();
      row.note = endpoint_note(copy.state);
      if (service.relay != 0) row.relay = service.relay;
      if (copy.at.port == 0 || copy.state == EndpointState::not_ready) continue;
      row.address = copy.at.address_text();
      row.port = copy.at.port;
    }
  return rows;
}

Result<EndpointPage> endpoint_page(EndpointList list, const Query& query) {
  if (query.has("service")) {
    const std::string_view name = query.get("service");
    std::erase_if(list.services, [&](const auto& each) { return each.first != name; });
    if (list.services.empty())
      return fail(Errc::not_found,
                  std::string(name.substr(0, 64)) +
                      ": no program with a port is deployed under this name; see `p2p_admin deploy ls`");
  }
  EndpointPage page{endpoint_rows(list)};
  for (const EndpointFormat& format : endpoint_formats)
    if (format.name == query.get("format")) page.text = format.text(list);
  if (query.has("format") && !page.text)
    return fail(Errc::invalid_request, "format: expected nginx, traefik, haproxy or prometheus");
  return page;
}

}  // namespace

void add_endpoint_routes(NodeContext& node, const std::function<EndpointList()>& current) {
  const auto handle = [current](ApiContext& api, const Request& request, HttpExchange& exchange) {
    if (const auto query = parse_query(api, request, exchange))
      document_responder<EndpointPage>(api, request, exchange)(endpoint_page(current(), *query));
  };
  Route route{.verb = "GET",
              .pattern = "/endpoints",
              .handler = handle,
              .policy = policies::read_cluster,
              .query = {"service", "format"}};
  route.doc = {.id = "listEndpoints",
               .tag = "Observation",
               .summary = "List the addresses of programs' copies, and why some get no requests",
               .parameters = {{"service", "endpoints_service"}, {"format", "endpoints_format"}}};
  route.doc.response_type = &EndpointPage::document;
  route.doc.errors = {Errc::not_found};
  node.add_routes({route});
}

}  // namespace p2p
