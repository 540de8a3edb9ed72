#include "service_layer/route.hpp"

#include <gtest/gtest.h>

#include "service_layer/api_context.hpp"

namespace p2p {
namespace {

Route route_of(std::string_view verb, std::string_view pattern) {
  return {.verb = verb, .pattern = pattern, .handler = {}, .policy = {}};
}

RouteTable table() {
  return RouteTable({route_of("POST", "/rpc/{service}/{method}"), route_of("POST", "/rpc/{service.method}"),
                     route_of("POST", "/rpc"), route_of("GET", "/"), route_of("GET", "/health"),
                     route_of("GET", "/cluster/nodes/{id}")});
}

std::string_view pattern(const RouteTable& routes, std::string_view verb, std::string_view path) {
  const RouteMatch match = routes.match(verb, path);
  return match.route == nullptr ? std::string_view("-") : match.route->pattern;
}

TEST(RouteTable, finds_a_route_by_verb_and_path) {
  const RouteTable routes = table();
  EXPECT_EQ(pattern(routes, "GET", "/health"), "/health");
  EXPECT_EQ(pattern(routes, "GET", "/"), "/");
  EXPECT_EQ(pattern(routes, "POST", "/rpc"), "/rpc");
}

TEST(RouteTable, returns_the_path_parameters) {
  const RouteTable routes = table();
  const RouteMatch call = routes.match("POST", "/rpc/system/ping");
  ASSERT_NE(call.route, nullptr);
  EXPECT_EQ(call.path_params[0], "system");
  EXPECT_EQ(call.path_params[1], "ping");
  const RouteMatch dotted = routes.match("POST", "/rpc/system.ping");
  ASSERT_NE(dotted.route, nullptr);
  EXPECT_EQ(dotted.route->pattern, "/rpc/{service.method}");
  EXPECT_EQ(dotted.path_params[0], "system.ping");
  EXPECT_EQ(dotted.path_params[1], "");
}

TEST(RouteTable, a_parameter_is_never_empty_and_extra_path_segments_do_not_match) {
  const RouteTable routes = table();
  for (const char* path : {"/rpc/", "/rpc//ping", "/rpc/system/", "/rpc/a/b/c", "/rpcs", "/health/", "/healt",
                           "", "//", "/cluster/nodes/", "/cluster/nodes/a/b", "/HEALTH"}) {
    EXPECT_EQ(pattern(routes, "POST", path), "-") << path;
    EXPECT_EQ(pattern(routes, "GET", path), "-") << path;
    EXPECT_TRUE(routes.match("GET", path).other_verbs.empty()) << path;
  }
}

TEST(RouteTable, a_last_parameter_may_take_the_rest_of_the_path) {
  const RouteTable routes({route_of("GET", "/ui/{file}"), route_of("GET", "/ui/services/{name}"),
                           route_of("GET", "/ui/services/{name}/{path...}")});
  EXPECT_EQ(pattern(routes, "GET", "/ui/services/hello"), "/ui/services/{name}");
  for (const char* rest : {"", "a", "a/", "a/b/c"}) {
    const std::string path = std::string("/ui/services/hello/") + rest;
    const RouteMatch match = routes.match("GET", path);
    ASSERT_NE(match.route, nullptr) << path;
    EXPECT_EQ(match.path_params[0], "hello");
    EXPECT_EQ(match.path_params[1], rest);
  }
  EXPECT_EQ(pattern(routes, "GET", "/ui/services//a"), "-");
}

TEST(RouteTable, head_matches_the_routes_of_get) {
  const RouteTable routes = table();
  EXPECT_EQ(pattern(routes, "HEAD", "/health"), "/health");
  EXPECT_EQ(pattern(routes, "HEAD", "/rpc"), "-");
}

TEST(RouteTable, a_known_path_with_another_method_lists_the_allowed_ones) {
  const RouteTable routes = table();
  for (const char* verb : {"GET", "PUT", "TRACE", "get"}) {
    const RouteMatch match = routes.match(verb, "/rpc/system/ping");
    EXPECT_EQ(match.route, nullptr) << verb;
    EXPECT_EQ(match.other_verbs, std::vector<std::string_view>{"POST"}) << verb;
  }
}

TEST(Routes, additional_routes_follow_those_of_this_folder) {
  const RouteTable routes(all_routes(std::vector{route_of("GET", "/feature/{id}")}));
  EXPECT_EQ(pattern(routes, "GET", "/feature/1"), "/feature/{id}");
  EXPECT_EQ(routes.all().size(), all_routes().size() + 1);
}

}  // namespace
}  // namespace p2p
