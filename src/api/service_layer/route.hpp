// Route: one route of the HTTP API, declared once beside its handler: verb, path, access policy, query parameters
// and its description in /openapi.json. RouteTable finds the route of a request.
#pragma once

#include <array>
#include <cstddef>
#include <functional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "auth/policy.hpp"
#include "base/threads/tally.hpp"

namespace p2p {

struct ApiContext;
struct DocumentType;
struct Request;
class HttpExchange;

using RouteHandler = std::function<void(ApiContext&, const Request&, HttpExchange&)>;

/// A handler whose first parameter is an object of its feature, which must outlive the route.
template <class Owner, class Given>
[[nodiscard]] RouteHandler bound(void (*handler)(Owner, ApiContext&, const Request&, HttpExchange&),
                                 Given& owner) {
  return std::bind_front(
      handler, std::conditional_t<std::is_pointer_v<Owner>, Owner, std::reference_wrapper<Given>>(owner));
}

/// How often a route responded with each HTTP status. Counting writes at most two numbers and takes no lock.
/// One thread counts, any may read.
class StatusCounts {
 public:
  static constexpr std::size_t max_statuses = 32;  ///< different statuses; the API uses about twenty

  void count(int status) noexcept {
    if (status == 200)
      ++ok_;
    else
      count_other(static_cast<std::uint64_t>(status));
  }
  /// Calls `visit(status, count)` for each status that occurred.
  template <class Visit>
  void each(Visit&& visit) const {
    if (ok_ > 0) visit(200, ok_.get());
    for (const Other& other : others_)
      if (other.status > 0) visit(static_cast<int>(other.status), other.count.get());
  }

 private:
  struct Other {
    Tally status;  // 0: unused, and so are all entries after it
    Tally count;
  };
  void count_other(std::uint64_t status) noexcept;

  Tally ok_;
  std::array<Other, max_statuses> others_{};
};

/// What /openapi.json says about a route, besides what follows from its path, query parameters and policy.
/// A schema is JSON text, or the name of one in openapi/schemas.json or of a document that some route names.
struct RouteDoc {
  std::string_view id{};   ///< the operationId; empty: the route is left out
  std::string_view tag{};  ///< from openapi/tags.json
  std::string_view summary{}, description{};
  /// Parameters that are described by another entry of openapi/parameters.json than the one with their name.
  std::vector<std::pair<std::string_view, std::string_view>> parameters{};
  std::string_view body{};  ///< a schema
  std::string_view body_media = "application/json";
  std::string_view example{};   ///< of the body, as JSON text
  std::string_view response{};  ///< a schema; without it and `response_type`, the status is 204
  /// Documents whose field tables give the schemas, unless `body` or `response` is set.
  const DocumentType *body_type = nullptr, *response_type = nullptr;
  /// Further documents, to which schemas refer by name.
  std::vector<const DocumentType*> other_types{};
  std::string_view media = "application/json";
  bool streams = false;  ///< can also respond with NDJSON or server-sent events
  bool is_call = false;  ///< responds with the errors of calls instead of `errors`
  std::vector<std::pair<int, std::string_view>> other_statuses{};  ///< with their meaning
  std::vector<Errc> errors{};                                      ///< besides those that all routes have
};

struct Route {
  std::string_view verb;     ///< "GET" also covers HEAD
  std::string_view pattern;  ///< "/methods/{service}/{method}"
  RouteHandler handler{};
  RoutePolicy policy;
  std::vector<std::string_view> query{};  ///< the query parameters that it accepts and documents
  std::size_t max_bytes = 0;              ///< of a body that is no JSON; 0: the route takes none
  std::size_t max_bytes_from_nodes =
      0;                      ///< raises the limit of a JSON body for clients with a node's certificate
  bool needs_writer = false;  ///< among three or more coordinators, the request is passed to the writer
  bool accepts_idempotency_key = false;  ///< for single calls and commands; other routes ignore the key
  bool runs_on_side_loops = false;       ///< a GET route that must respond while the main loop is busy
  bool reads_dry_run =
      false;  ///< from its body, or it never changes anything; otherwise `dry_run` is refused
  RouteDoc doc{};

  mutable StatusCounts status_counts{};  ///< written by the loop that owns the table; any thread may read
};

struct RouteMatch {
  const Route* route = nullptr;
  std::array<std::string_view, 2> path_params{};  ///< the parts of the path that matched the braces
  /// methods of this path, when it does not support the requested one
  std::vector<std::string_view> other_verbs;
};

class RouteTable {
 public:
  explicit RouteTable(std::vector<Route> routes) : routes_(std::move(routes)) {}

  /// HEAD matches GET. The path is unknown when there is neither a route nor other verbs.
  [[nodiscard]] RouteMatch match(std::string_view verb, std::string_view path) const;
  [[nodiscard]] std::span<const Route> all() const noexcept { return routes_; }

 private:
  std::vector<Route> routes_;
};

}  // namespace p2p
