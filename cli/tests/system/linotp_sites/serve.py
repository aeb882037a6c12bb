"""Serves LinOTP 2.11.1 on loopback, with every caller signed in as an administrator. Runs with Python 2.7."""

import sys
import types

# Only U2F tokens, licences and the signed audit log use it, and it no longer builds.
stub = sys.modules["M2Crypto"] = types.ModuleType("M2Crypto")
stub.X509 = stub.m2 = stub.EVP = stub.RSA = None


def main(configuration, port):
    from linotp.websetup import setup_app
    from paste.deploy import appconfig, loadapp
    from waitress import serve

    setup_app(None, appconfig("config:" + configuration), None)
    application = loadapp("config:" + configuration)

    def signed_in(environment, start_response):
        environment["REMOTE_USER"] = "admin"
        return application(environment, start_response)

    serve(signed_in, host="127.0.0.1", port=int(port), threads=1)


main(*sys.argv[1:])
