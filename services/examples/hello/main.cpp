// hello: a service of p2p_admin. Save a change while a node runs, and the node compiles and loads it.
#include <p2p/service.hpp>
using namespace p2p;

class Run : public BaseService {
 public:
  static constexpr auto SERVICE_NAME = "hello";

  Run() { info.description = "Greets its caller"; }

  // The result of a method can be a plain struct; its fields become the members of the JSON object.
  struct Greeting {
    std::string greeting, node_id;
  };

  // `public = true`: callable from outside, by HTTP, the command line and other nodes. The default is
  // false: callable only by services of this node. `role` is the minimum role of the caller.
  SERVICE_METHOD(greet, (name = "world"), description = "Greets someone by name", public = true,
                 role = "viewer");
  Task<Greeting> greet(std::string name) {
    co_return Greeting{greeting_ + ", " + name, std::string(node_id())};
  }

  SERVICE_METHOD(set_greeting, (greeting), description = "Sets the greeting to use instead of hello",
                 public = true, role = "operator");
  Task<> set_greeting(std::string greeting) {
    // The caller gets this Error: a code for programs and a message for people.
    if (greeting.empty() || greeting.size() > 100)
      throw Error(Errc::invalid_params, "greeting: must be 1 to 100 bytes long");
    logger.info("greeting changed to {}", greeting);
    greeting_ = greeting;
    co_return;
  }

 private:
  std::string greeting_ = "hello";  // needs no lock: all methods run on one event loop
};

EXPORT_SERVICE(Run)
