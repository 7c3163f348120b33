"""How to log in, from INTEROP_LOGIN to this client's settings."""

import json
import logging
import os

from kafka.net.sasl.oauth import AbstractTokenProvider


class Provider(AbstractTokenProvider):
    """Has one token."""

    def __init__(self, text):
        super().__init__()
        self.text = text

    def token(self):
        return self.text


def config(bootstrap):
    # This client reports a failed login only in its log.
    logging.basicConfig()
    login = json.loads(os.environ.get("INTEROP_LOGIN", "{}"))
    settings = {
        "bootstrap_servers": bootstrap,
        "security_protocol": login.get("protocol"),
        "ssl_cafile": login.get("issuer"),
        "ssl_certfile": login.get("certificate"),
        "ssl_keyfile": login.get("certificate"),
        "sasl_mechanism": login.get("mechanism"),
        "sasl_plain_username": login.get("user"),
        "sasl_plain_password": login.get("password"),
        "reconnect_backoff_max_ms": 100,
    }
    if "token" in login:
        settings["sasl_oauth_token_provider"] = Provider(login["token"])
    return {name: value for name, value in settings.items() if value is not None}
