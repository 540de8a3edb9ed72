#include "hosting/lint/lint.hpp"

#include <gtest/gtest.h>

#include "hosting/temp_folder_kit_test.hpp"
#include "hosting/templates/service_template.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

/// The same in Python.
std::string python_with(const std::string& body) {
  return "from service_framework import BaseService, service_method\nclass Run(BaseService):\n" + body;
}

/// A service with `body` in its class.
std::string service_with(const std::string& body) {
  return "#include <p2p/service.hpp>\nusing namespace p2p;\nclass Run : public BaseService {\n public:\n" +
         body + "};\nEXPORT_SERVICE(Run)\n";
}

class Lint : public testing::Test {
 protected:
  Lint() {
    fs::create_directory(folder.path("services"));
    fs::create_directory(folder.path("tmp"));
  }
  ~Lint() override { EXPECT_TRUE(fs::is_empty(folder.path("tmp"))) << "something was left behind"; }

  [[nodiscard]] LintReport of(const std::string& service,
                              std::chrono::milliseconds load_limit = std::chrono::seconds(60)) const {
    LintRequest request;
    request.folder = folder.path("services/" + service);
    request.temporary = folder.path("tmp");
    // It has read the SDK's headers beforehand, which is most of the time that a small service takes.
    request.setup.compiler = P2P_TEST_SDK_INCLUDE "/../../../tests/testbed/local/quick_compiler.py";
    request.setup.sdk_include = P2P_TEST_SDK_INCLUDE;
    request.setup.sdk_library = P2P_TEST_SDK_LIBRARY;
    request.setup.extra_flags = flags_of_this_program();
    request.describer = {P2P_TEST_DESCRIBER};
    request.hosts.python_sdk = P2P_TEST_SDK_PYTHON;
    request.hosts.variables = {{"PATH", ::getenv("PATH")}, {"PYTHONPATH", P2P_TEST_SDK_PYTHON}};
    request.load_limit = load_limit;
    return lint(request);
  }
  /// The report's text, with paths below the temporary folder.
  [[nodiscard]] std::string text(const LintReport& report) const {
    std::string text = report.text();
    const std::string place = folder.path("");
    for (auto at = text.find(place); at != text.npos; at = text.find(place)) text.erase(at, place.size());
    return text;
  }
  [[nodiscard]] std::string text_of(const std::string& service) const { return text(of(service)); }
  void put(const std::string& file, std::string_view content) const {
    folder.write("services/" + file, content);
  }

  void put_template(std::string_view language) const {
    for (const TemplateFile& file : service_template(language, "prices"))
      put("prices/" + file.name, file.text);
  }

  static constexpr auto template_report =
      "METHOD        PARAMETERS  ROLE      DESCRIPTION\n"
      "greet         name?       viewer    Greets someone by name\n"
      "set_greeting  greeting    operator  Sets the greeting to use instead of hello\n"
      "prices: 4 methods (2 built in), 4 public, no errors, no warnings\n";
  TempFolder folder;
};

TEST_F(Lint, a_service_made_from_the_template_has_no_findings) {
  put_template("cpp");
  const LintReport report = of("prices/");
  EXPECT_TRUE(report.ok());
  EXPECT_EQ(text(report), template_report);
  const Value greet = report.value()["methods"][2];
  EXPECT_EQ(greet["params_schema"]["properties"]["name"]["default"].as_string(), "world");
  EXPECT_EQ(greet["result_schema"]["properties"]["node_id"]["type"].as_string(), "string");
  EXPECT_NE(report.build_log.find("clang"), std::string::npos);
}

TEST_F(Lint, the_python_template_gives_the_same_report) {
  put_template("python");
  EXPECT_EQ(text_of("prices"), template_report);
  EXPECT_FALSE(fs::exists(folder.path("services/prices/__pycache__")));
}

TEST_F(Lint, the_node_js_template_gives_the_same_report) {
  if (std::system("command -v node >/dev/null") != 0) GTEST_SKIP() << "there is no Node.js";
  put_template("node");
  EXPECT_EQ(text_of("prices"), template_report);
}

TEST_F(Lint, an_error_in_python_has_its_position) {
  put("syntax/main.py", "import os\ndef x(:\n");
  EXPECT_EQ(text_of("syntax"),
            "services/syntax/main.py:2: error: SyntaxError: invalid syntax\nsyntax: 1 error, 0 warnings\n");
  put("throws/main.py", python_with("    def __init__(self):\n        open('/no/disk')\n"));
  EXPECT_TRUE(text_of("throws").starts_with("services/throws/main.py:4: error: FileNotFoundError: "));
}

TEST_F(Lint, a_python_service_is_checked_like_a_cpp_one) {
  put("prices/main.py",
      python_with("    @service_method(public=True)\n    async def get(self, id: int): ...\n"));
  put("prices/service.toml", "methods.gett = { role = \"admin\" }\n");
  EXPECT_EQ(
      text_of("prices"),
      "services/prices/service.toml:1:9: error: methods.gett: the service has no such method; did you mean "
      "get?\n"
      "warning: the service has no description; set info.description in its constructor, as in "
      "services/templates\n"
      "services/prices/main.py:4:11: warning: get has no description\n"
      "METHOD  PARAMETERS  ROLE      DESCRIPTION\n"
      "get     id          operator  -\n"
      "prices: 3 methods (2 built in), 3 public, 1 error, 2 warnings\n");
}

TEST_F(Lint, a_python_result_that_cannot_be_sent_gives_a_warning) {
  put("prices/main.py", python_with("    @service_method(public=True, description='Gets')\n    async def "
                                    "get(self) -> list[complex]: ...\n"));
  const std::string report = text_of("prices");
  EXPECT_NE(report.find("services/prices/main.py:4:11: warning: get returns complex, which cannot be sent: "
                        "calls will fail\n"),
            report.npos)
      << report;
}

TEST_F(Lint, a_python_service_that_crashes_or_hangs_does_not_affect_lint) {
  put("crash/main.py", "import os\nprint('last words')\nos.abort()\n");
  const std::string crash = text_of("crash");
  EXPECT_NE(crash.find("error: the service crashed with signal 6 (SIGABRT)"), crash.npos) << crash;
  EXPECT_NE(crash.find("; it printed: last words\n"), crash.npos) << crash;
  put("hang/main.py", "import threading\nthreading.Event().wait()\n");
  const std::string hang = text(of("hang", std::chrono::seconds(1)));
  EXPECT_NE(hang.find("error: the service took longer than 1 s"), hang.npos) << hang;
}

TEST_F(Lint, a_python_service_with_missing_packages_gets_a_warning) {
  put("prices/main.py", "import nowhere\n");
  put("prices/requirements.txt", "nowhere\n");
  EXPECT_TRUE(
      text_of("prices").starts_with("services/prices/main.py:1: warning: the methods were not checked"));
}

TEST_F(Lint, a_service_with_a_command_is_started_until_it_says_hello) {
  put("prices/main.py", python_with("    @service_method(public=True, description=\"Gets\")\n"
                                    "    async def get(self, id: int): ...\n"
                                    "    async def initialize(self): open(\"started\", \"w\")\n"));
  put("prices/service.toml",
      "command = [\"python3\", \"-s\", \"-m\", \"service_framework\"]\nenv = [\"PYTHONPATH\"]\nstart = "
      "\"manual\"\n");
  const std::string output = text_of("prices");
  EXPECT_NE(output.find("\nget     id          operator  Gets\n"), output.npos) << output;
  EXPECT_FALSE(fs::exists(folder.path("services/prices/started")));
}

TEST_F(Lint, a_command_that_sends_no_hello_is_reported_with_its_output) {
  put("ends/service.toml", "command = [\"sh\", \"-c\", \"echo no disk; echo bye >&2; exit 3\"]\n");
  EXPECT_EQ(text_of("ends"),
            "services/ends: error: it exited with status 3; for an ordinary program, replace `command` with "
            "`run` in a [program] table; it printed: no disk\n"
            "bye\n"
            "ends: 1 error, 0 warnings\n");
  put("silent/service.toml", "command = [\"sh\", \"-c\", \"tail -f /dev/null\"]\n");
  EXPECT_EQ(text(of("silent", std::chrono::seconds(1))),
            "services/silent: error: its process did not complete the handshake within 1 s; it must connect "
            "to the node and send hello; for an ordinary program, replace `command` with `run` in a "
            "[program] table\nsilent: 1 error, 0 warnings\n");
  put("none/service.toml", "command = [\"no-such-program\"]\n");
  EXPECT_TRUE(text_of("none").starts_with("services/none: error: program 'no-such-program' not found in "));
}

TEST_F(Lint, compiler_errors_and_warnings_have_their_position) {
  put("prices/main.cpp", service_with("  void f() { int unused = 1; }\n  int g() { return nothing; }\n"));
  const LintReport report = of("prices");
  EXPECT_FALSE(report.ok());
  EXPECT_EQ(text(report),
            "services/prices/main.cpp:5:18: warning: unused variable 'unused' [-Wunused-variable]\n"
            "services/prices/main.cpp:6:20: error: use of undeclared identifier 'nothing'\n"
            "prices: 1 error, 1 warning\n");
  EXPECT_EQ(report.value()["findings"][1]["line"].as_int(), 6);
}

TEST_F(Lint, a_crashing_library_does_not_affect_lint) {
  put("prices/main.cpp", "#include <cstdio>\n#include <cstdlib>\n" +
                             service_with("  Run() { std::puts(\"last words\"); std::fflush(nullptr); "
                                          "std::abort(); }\n"));
  const std::string output = text_of("prices");
  EXPECT_NE(
      output.find(
          "error: the service crashed with signal 6 (SIGABRT) during a trial load, which creates and "
          "destroys the service's object; it would crash a node in the same way; it printed: last words\n"),
      output.npos)
      << output;
}

TEST_F(Lint, a_hanging_constructor_times_out) {
  put("prices/main.cpp", "#include <unistd.h>\n" + service_with("  Run() { for (;;) pause(); }\n"));
  const std::string output = text(of("prices", std::chrono::seconds(3)));
  EXPECT_NE(output.find("error: the service took longer than 3 s"), output.npos) << output;
}

TEST_F(Lint, a_constructor_that_exits_or_throws_is_reported) {
  put("ends/main.cpp", "#include <cstdlib>\n" + service_with("  Run() { std::_Exit(0); }\n"));
  EXPECT_NE(text_of("ends").find("error: the service exited with status 0 during"), std::string::npos);
  put("throws/main.cpp", service_with("  Run() { throw Error(Errc::unavailable, \"no disk\"); }\n"));
  EXPECT_EQ(text_of("throws"),
            "services/throws: error: the constructor threw an unexpected exception: no disk\nthrows: 1 "
            "error, 0 warnings\n");
}

TEST_F(Lint, a_default_of_the_wrong_type_is_an_error) {
  put("prices/main.cpp",
      service_with("  SERVICE_METHOD(get, (id = \"x\"), description = \"Gets\", public = true);\n"
                   "  int get(int id) { return id; }\n"));
  const std::string output = text_of("prices");
  EXPECT_NE(output.find("error: get: the default of id is invalid: "), output.npos) << output;
}

TEST_F(Lint, an_error_in_service_toml_has_its_position_and_the_rest_is_checked) {
  put("prices/main.cpp", "int x = ;\n");
  put("prices/service.toml", "enabled = true\nrelod = \"overlap\"\n");
  EXPECT_EQ(text_of("prices"),
            "services/prices/service.toml:2:1: error: unknown key relod; did you mean reload?\n"
            "services/prices/main.cpp:1:9: error: expected expression\n"
            "prices: 2 errors, 0 warnings\n");
}

TEST_F(Lint, settings_for_an_unknown_method_are_an_error) {
  put("prices/main.cpp", service_with("  SERVICE_METHOD(get, (id), description = \"Gets\", public = true);\n"
                                      "  int get(int id) { return id; }\n"));
  put("prices/service.toml", "methods.gett = { role = \"admin\" }\n");
  const std::string output = text_of("prices");
  EXPECT_NE(output.find("services/prices/service.toml:1:"), output.npos) << output;
  EXPECT_NE(output.find("error: methods.gett: the service has no such method; did you mean get?"),
            output.npos)
      << output;
}

TEST_F(Lint, every_file_writable_by_others_is_reported_with_the_repair_command) {
  put("prices/main.cpp", "");
  put("prices/util/text.hpp", "");
  ::chmod(folder.path("services/prices/main.cpp").c_str(), 0666);
  ::chmod(folder.path("services/prices/util").c_str(), 0775);
  EXPECT_EQ(
      text_of("prices"),
      "services/prices: error: services/prices/util is writable by its group; run: chmod go-w "
      "services/prices/util\n"
      "services/prices: error: services/prices/main.cpp is writable by group and others; run: chmod go-w "
      "services/prices/main.cpp\n"
      "prices: 2 errors, 0 warnings\n");
}

TEST_F(Lint, a_symbolic_link_to_a_folder_elsewhere_is_refused) {
  folder.write("elsewhere/main.cpp", "");
  fs::create_directories(folder.path("services"));
  fs::create_symlink(folder.path("elsewhere"), folder.path("services/link"));
  const std::string text = text_of("link");
  EXPECT_NE(text.find("outside the services folder; replace it with a copy: rm "), std::string::npos) << text;
}

TEST_F(Lint, a_path_that_is_no_service_folder_is_refused_with_the_reason) {
  EXPECT_NE(text_of("nope").find("error: the folder does not exist\n"), std::string::npos);
  put("file", "");
  EXPECT_NE(text_of("file").find("error: is a file; give the folder that contains it"), std::string::npos);
  ASSERT_EQ(::mkfifo(folder.path("services/pipe").c_str(), 0600), 0);
  EXPECT_NE(text_of("pipe").find("error: is not a folder\n"), std::string::npos);
  put("system/main.cpp", "");
  EXPECT_NE(text_of("system").find("is reserved for the built-in service"), std::string::npos);
  put("My Service/main.cpp", "");
  EXPECT_NE(text_of("My Service").find("rename the folder, to my_service for example"), std::string::npos);
  put("empty/README.md", "");
  EXPECT_NE(
      text_of("empty").find("there is nothing to run: a service has a main.cpp, a main.py, one .so, or a "
                            "`command` in service.toml\n"),
      std::string::npos);
  put("holder/inner/main.cpp", "");
  EXPECT_NE(text_of("holder").find("did you mean p2p_admin lint services/holder/inner?"), std::string::npos);
  put("both/main.cpp", "");
  put("both/main.so", "");
  EXPECT_NE(text_of("both").find("keep only one of them"), std::string::npos);
}

TEST_F(Lint, a_compiled_library_is_checked_without_a_compiler) {
  put("prices/prices.so", "no library");
  EXPECT_NE(
      text_of("prices").find("services/prices/prices.so: error: is not a complete library for this machine"),
      std::string::npos);
}

TEST_F(Lint, names_files_that_are_ignored_because_of_their_name) {
  put_template("python");
  fs::rename(folder.path("services/prices/service.toml"), folder.path("services/prices/service.toml.txt"));
  const LintReport report = of("prices");
  EXPECT_TRUE(report.ok()) << text(report);
  EXPECT_NE(text(report).find("warning: service.toml.txt is ignored: rename it to service.toml"),
            std::string::npos)
      << text(report);
}

}  // namespace
}  // namespace p2p
