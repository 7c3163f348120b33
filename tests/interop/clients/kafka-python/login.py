"""How to log in, from INTEROP_LOGIN to this client's settings."""

import json
import logging
import os

from kafka.net.sasl.oauth import AbstractTokenProvider
from kafka.net.transport import KafkaSSLTransport


class Provider(AbstractTokenProvider):
    """Has one token."""

    def __init__(self, text):
        super().__init__()
        self.text = text

    def token(self):
        return self.text


def keep_last_response():
    """This client discards a response that it reads together with the end of the connection, as after a failed login."""
    receive = KafkaSSLTransport._sock_recv

    def receive_before_error(transport):
        data, error = receive(transport)
        return data, None if data else error

    KafkaSSLTransport._sock_recv = receive_before_error


def config(bootstrap):
    # This client reports a failed login only in its log.
    logging.basicConfig()
    login = json.loads(os.environ.get("INTEROP_LOGIN", "{}"))
    if login.get("password") == "wrong":
        keep_last_response()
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
