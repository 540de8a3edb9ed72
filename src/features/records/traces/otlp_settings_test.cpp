#include "records/traces/otlp_settings.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

using Variables = OtlpSettings::Variables;

struct ReadSettings {
  explicit ReadSettings(const Variables& variables) : settings(OtlpSettings::read(variables, warnings)) {}
  std::vector<std::string> warnings;
  std::optional<OtlpSettings> settings;
};

TEST(OtlpSettings, nothing_is_exported_without_an_endpoint) {
  EXPECT_FALSE(ReadSettings({}).settings);
  EXPECT_FALSE(ReadSettings({{"OTEL_EXPORTER_OTLP_ENDPOINT", " "}}).settings);
}

TEST(OtlpSettings, the_path_of_traces_is_added_to_the_common_endpoint_only) {
  struct Case {
    const char *variable, *url, *target, *host;
    std::uint16_t port;
    bool is_secured;
  };
  for (const Case& expected :
       {Case{"OTEL_EXPORTER_OTLP_ENDPOINT", "http://collector:4318", "/v1/traces", "collector:4318", 4318,
             false},
        Case{"OTEL_EXPORTER_OTLP_ENDPOINT", "https://o.example/otlp/", "/otlp/v1/traces", "o.example", 443,
             true},
        Case{"OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "http://collector", "/", "collector", 80, false},
        Case{"OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "HTTP://[::1]:1/x?key=s", "/x?key=s", "[::1]:1", 1,
             false}}) {
    const ReadSettings read({{expected.variable, expected.url}});
    ASSERT_TRUE(read.settings) << expected.url;
    EXPECT_EQ(read.settings->target, expected.target);
    EXPECT_TRUE(read.settings->url.contains("://" + std::string(expected.host) + "/"));
    EXPECT_EQ(read.settings->server.port, expected.port);
    EXPECT_EQ(read.settings->is_secured, expected.is_secured);
    EXPECT_FALSE(read.settings->url.contains("key=")) << "the query may be a secret";
  }
}

TEST(OtlpSettings, values_ignore_case) {
  const ReadSettings read({{"OTEL_EXPORTER_OTLP_ENDPOINT", "http://c"},
                           {"OTEL_TRACES_EXPORTER", "OTLP"},
                           {"OTEL_SDK_DISABLED", "False"},
                           {"OTEL_EXPORTER_OTLP_PROTOCOL", "HTTP/JSON"},
                           {"OTEL_TRACES_SAMPLER", "Always_Off"}});
  ASSERT_TRUE(read.settings);
  EXPECT_EQ(read.settings->sampler.ratio, 0);
  EXPECT_TRUE(read.warnings.empty());
  EXPECT_FALSE(
      ReadSettings({{"OTEL_EXPORTER_OTLP_ENDPOINT", "http://c"}, {"OTEL_EXPORTER_OTLP_PROTOCOL", "gRPC"}})
          .settings);
}

TEST(OtlpSettings, a_value_without_an_effect_causes_a_warning) {
  for (const auto& [name, value] : Variables{{"OTEL_SDK_DISABLED", "1"},
                                             {"OTEL_TRACES_EXPORTER", "zipkin"},
                                             {"OTEL_EXPORTER_OTLP_PROTOCOL", "http/protobuf"},
                                             {"OTEL_EXPORTER_OTLP_TRACES_COMPRESSION", "gzip"},
                                             {"OTEL_EXPORTER_OTLP_CLIENT_KEY", "/etc/key.pem"},
                                             {"OTEL_PROPAGATORS", "b3"}}) {
    const ReadSettings read({{"OTEL_EXPORTER_OTLP_ENDPOINT", "http://c"}, {name, value}});
    ASSERT_EQ(read.warnings.size(), 1U) << name;
    EXPECT_TRUE(read.warnings[0].starts_with(name + ": "));
    EXPECT_EQ(read.settings.has_value(), value != "zipkin");
  }
}

TEST(OtlpSettings, a_password_in_the_endpoint_is_sent_and_never_shown) {
  const ReadSettings read({{"OTEL_EXPORTER_OTLP_ENDPOINT", "https://ann:s%2Fcret@c:4318"}});
  ASSERT_TRUE(read.settings);
  EXPECT_EQ(read.settings->url, "https://c:4318/v1/traces");
  EXPECT_EQ(read.settings->headers.reveal(), "Authorization: Basic YW5uOnMvY3JldA==\r\n");
  for (const char* url : {"https://ann:cret/x@c", "https://ann:1#cret@c", "https://ann:1?cret@c",
                          "https://ann:cret%@c", "https://ann:cret@c:x", "ann:cret@c"}) {
    const ReadSettings wrong({{"OTEL_EXPORTER_OTLP_ENDPOINT", url}});
    ASSERT_EQ(wrong.warnings.size(), 1U) << url;
    EXPECT_FALSE(wrong.settings);
    EXPECT_FALSE(wrong.warnings[0].contains("cret")) << url;
  }
}

TEST(OtlpSettings, the_variables_for_traces_win_over_those_for_all_signals) {
  const ReadSettings read({{"OTEL_EXPORTER_OTLP_ENDPOINT", "http://all"},
                           {"OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "http://traces/in"},
                           {"OTEL_EXPORTER_OTLP_TIMEOUT", "1000"},
                           {"OTEL_EXPORTER_OTLP_TRACES_TIMEOUT", "250"},
                           {"OTEL_EXPORTER_OTLP_HEADERS", "Authorization=Basic%20YTpi, x-scope=7"}});
  ASSERT_TRUE(read.settings);
  EXPECT_EQ(read.settings->url, "http://traces/in");
  EXPECT_EQ(read.settings->timeout, std::chrono::milliseconds(250));
  EXPECT_EQ(read.settings->headers.reveal(), "Authorization: Basic YTpi\r\nx-scope: 7\r\n");
  EXPECT_TRUE(read.warnings.empty());
}

TEST(OtlpSettings, export_can_be_turned_off) {
  const auto with = [](const char* name, const char* text) {
    return ReadSettings({{"OTEL_EXPORTER_OTLP_ENDPOINT", "http://c"}, {name, text}});
  };
  EXPECT_FALSE(with("OTEL_SDK_DISABLED", "TRUE").settings);
  EXPECT_TRUE(with("OTEL_SDK_DISABLED", "1").settings) << "only true counts";
  EXPECT_FALSE(with("OTEL_TRACES_EXPORTER", "none").settings);
  EXPECT_TRUE(with("OTEL_TRACES_EXPORTER", "otlp").settings);
  EXPECT_FALSE(with("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc").settings);
  EXPECT_EQ(with("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc").warnings.size(), 1U);
  EXPECT_TRUE(with("OTEL_EXPORTER_OTLP_PROTOCOL", "http/protobuf").settings);
}

TEST(OtlpSettings, a_value_without_an_effect_is_named_and_never_shown) {
  for (const auto& [name, text] : Variables{{"OTEL_EXPORTER_OTLP_HEADERS", "s3cret"},
                                            {"OTEL_EXPORTER_OTLP_TRACES_HEADERS", "x=s3cret%0d%0aHost: a"},
                                            {"OTEL_EXPORTER_OTLP_TIMEOUT", "10s"},
                                            {"OTEL_BSP_MAX_QUEUE_SIZE", "0"},
                                            {"OTEL_RESOURCE_ATTRIBUTES", "a=%2"},
                                            {"OTEL_TRACES_SAMPLER", "jaeger_remote"}}) {
    const ReadSettings read({{"OTEL_EXPORTER_OTLP_ENDPOINT", "http://c"}, {name, text}});
    ASSERT_TRUE(read.settings) << name;
    ASSERT_EQ(read.warnings.size(), 1U) << name;
    EXPECT_TRUE(read.warnings[0].starts_with(name)) << read.warnings[0];
    EXPECT_FALSE(read.warnings[0].contains("s3cret"));
    EXPECT_TRUE(read.settings->headers.empty());
  }
  for (const char* url :
       {"collector:4318", "ftp://c", "http://", "http://user:s3/cret@c", "http://c:0", "http://c/a b"}) {
    const ReadSettings read({{"OTEL_EXPORTER_OTLP_ENDPOINT", url}});
    EXPECT_FALSE(read.settings) << url;
    EXPECT_EQ(read.warnings.size(), 1U) << url;
  }
}

TEST(OtlpSettings, samplers_are_named_as_everywhere) {
  const auto sampler = [](const char* name, const char* share = "") {
    return ReadSettings({{"OTEL_EXPORTER_OTLP_ENDPOINT", "http://c"},
                         {"OTEL_TRACES_SAMPLER", name},
                         {"OTEL_TRACES_SAMPLER_ARG", share}})
        .settings->sampler;
  };
  EXPECT_EQ(sampler("always_off").ratio, 0);
  EXPECT_FALSE(sampler("always_on").follows_parent);
  EXPECT_TRUE(sampler("parentbased_always_off").follows_parent);
  EXPECT_EQ(sampler("parentbased_traceidratio", "0.25").ratio, 0.25);
  EXPECT_EQ(sampler("traceidratio").ratio, 1);
}

TEST(OtlpSettings, the_name_of_the_service_wins_over_the_attributes) {
  const ReadSettings read(
      {{"OTEL_EXPORTER_OTLP_ENDPOINT", "http://c"},
       {"OTEL_SERVICE_NAME", "fleet"},
       {"OTEL_RESOURCE_ATTRIBUTES", "service.name=x,deployment.environment.name=prod%2C1"}});
  const std::vector<std::pair<std::string, std::string>> expected{{"deployment.environment.name", "prod,1"},
                                                                  {"service.name", "fleet"}};
  EXPECT_EQ(read.settings->resource, expected);
}

}  // namespace
}  // namespace p2p
