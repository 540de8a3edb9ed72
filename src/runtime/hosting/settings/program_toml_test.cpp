#include <gtest/gtest.h>

#include "hosting/settings/service_toml.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

HostingResult<ServiceSettings> with_program(const std::string& table, const std::string& top = {}) {
  return read_service_toml("mine", top + "\n[program]\n" + table);
}

TEST(ProgramToml, a_program_has_defaults_of_its_own) {
  const ServiceSettings settings = with_program("run = ['x']").value();
  EXPECT_EQ(settings.process.program, ProgramSettings{.run = {"x"}});
  EXPECT_EQ(settings.process.isolation, Isolation::automatic);
  EXPECT_EQ(settings.process.limits.open_files, 65'536);
  EXPECT_EQ(settings.process.limits.memory_mib, 0);
  EXPECT_EQ(settings.process.limits.processes, 0);
  EXPECT_EQ(settings.stop, 30s);
  EXPECT_EQ(settings.health.interval, 2s);
}

TEST(ProgramToml, keys_before_and_after_the_table_override_the_defaults) {
  const ServiceSettings settings =
      with_program("run = ['x']\n[limits]\nmemory_mib = 64", "isolation = 'process'\ntimeouts.stop = 120")
          .value();
  EXPECT_EQ(settings.process.isolation, Isolation::shared);
  EXPECT_EQ(settings.process.limits.memory_mib, 64);
  EXPECT_EQ(settings.process.limits.open_files, 65'536);
  EXPECT_EQ(settings.stop, 120s);
}

TEST(ProgramToml, every_key_is_read) {
  const auto settings = with_program(R"(run = ["x", "", "a\nb", "${URL}${ENDPOINTS_DIR}"]
port = 6379
check = ["ping", "${PORT}"]
env = { URL = "${HOST}/${KEY}", PATH = "bin:${PATH}" }
secret_files = ["KEY"]
stop_signal = "SIGQUIT"
linger = "250ms"
relay = 16379
endpoints_signal = "SIGUSR2")",
                                     "vars.KEY = 'TLS_KEY'");
  ASSERT_TRUE(settings) << settings.error().text();
  EXPECT_EQ(settings->process.program,
            (ProgramSettings{.run = {"x", "", "a\nb", "${URL}${ENDPOINTS_DIR}"},
                             .fixed_port = 6379,
                             .check_command = {"ping", "${PORT}"},
                             .env = {{"URL", "${HOST}/${KEY}"}, {"PATH", "bin:${PATH}"}},
                             .secret_files = {"KEY"},
                             .stop_signal = SIGQUIT,
                             .linger = 250ms,
                             .relay = 16379,
                             .endpoints_signal = SIGUSR2}));
}

TEST(ProgramToml, versions_overlap_only_with_an_automatic_port_and_without_a_lease) {
  EXPECT_EQ(with_program("run = ['x']\nport = 'auto'").value().reload, ReloadMode::overlap);
  const char* const with_data = "run = ['x', '--dir=${DATA_DIR}']\nport = 'auto'";
  EXPECT_EQ(with_program(with_data).value().reload, ReloadMode::stop_first);
  EXPECT_EQ(with_program(with_data, "stateful = false").value().reload, ReloadMode::overlap);
  EXPECT_EQ(with_program("run = ['x']\nport = 80").value().reload, ReloadMode::stop_first);
  EXPECT_EQ(with_program("run = ['x']").value().reload, ReloadMode::stop_first);
  EXPECT_EQ(with_program("run = ['x']\nport = 'auto'", "exclusive = true").value().reload,
            ReloadMode::stop_first);
}

TEST(ProgramToml, mistakes_are_refused_with_their_line_and_a_remedy) {
  struct Mistake {
    std::string table, message, top{};
  };
  const std::string run = "run = ['x']\n";
  for (const auto& [table, message, top] :
       std::vector<Mistake>{{"", "`run` is missing"},
                            {"run = 'x -y'", "for a shell"},
                            {"run = []", "must begin with the name of a program"},
                            {"run = ['x', 4]", "item 2: expected a string"},
                            {R"(run = ["x\u0000"])", "NUL"},
                            {"run = ['${PORT}']", "has no port"},
                            {"run = ['${DATADIR}']", "did you mean ${DATA_DIR}?"},
                            {"run = ['${SOMETHING}']", "write $${SOMETHING}"},
                            {"run = ['${HOST']", "expected ${NAME}"},
                            {"run = ['${HOST:-a}']", "expected ${NAME}"},
                            {run + "port = '80'", "without quotes"},
                            {run + "port = 65536", "from 1 to 65535"},
                            {run + "check = '/health'", "needs a port"},
                            {run + "check = 'health'", "an HTTP path such as"},
                            {run + R"(check = "/a\r\nb")", "percent-encode"},
                            {run + "check = ['${SOMETHING}']", "program.check: ${SOMETHING} is not set"},
                            {run + "release = ['${SOMETHING}']", "program.release: ${SOMETHING} is not set"},
                            {run + "release_timeout = '5m'", "has no release command"},
                            {run + "relay = 18080", "no port to relay to"},
                            {run + "relay = 20000", "reserved"},
                            {run + "relay = 29999", "reserved"},
                            {run + "stop_signal = 'TERM'", "\"SIGTERM\""},
                            {run + "env = ['A']", "expected a table"},
                            {run + "env.HOST = 'a'", "already sets"},
                            {run + "env.A = 'a'", "already sets", "vars.A = 'A'"},
                            {run + "env = { A = 'a', B = '${A}' }", "from the same table"},
                            {run + "secret_files = ['KEY']", "not a key of [vars]"},
                            {run + "vars.A = 'A'", "move it above [program]"},
                            {run, "cannot name an environment variable", "vars.a-b = 'A'"},
                            {run, "remove `command`", "command = ['x']"},
                            {run, "remove `entry`", "entry = 'main.py'"},
                            {run, "remove `reload`", "reload = 'overlap'"},
                            {run, "remove `isolation`", "isolation = 'in_process'"},
                            {run, "command: item 2 is empty", "command = ['x', '']"}}) {
    const auto settings = with_program(table, top);
    ASSERT_FALSE(settings) << table << top;
    EXPECT_TRUE(settings.error().message.contains(message)) << settings.error().message;
    EXPECT_GT(settings.error().line, 0) << message;
  }
}

TEST(ProgramToml, variables_expand_once_and_other_dollars_stay) {
  const ProgramVariables values{{"A", "${B} $${B} %\n"}, {"B", "b"}};
  EXPECT_EQ(expand_variables("${A}${B}", values), "${B} $${B} %\nb");
  EXPECT_EQ(expand_variables("$B $$ $${B} 5$", values), "$B $$ ${B} 5$");
}

}  // namespace
}  // namespace p2p
